//! WfFormat 1.0 to 1.4, where each task holds its files, its run time and the names of others.

use seedbed_contract::ordered::OrderedMap;
use serde::Deserialize;

use super::files::{Listed, Listing, at, bytes, cores, nanos};
use super::{ImportError, Workflow, excerpt};

/// A task of these versions. Some keys were renamed from one to the next, and a file may have both.
#[derive(Deserialize)]
pub(super) struct EarlyTask {
    name: String,
    id: Option<String>,
    #[serde(default)]
    parents: Vec<String>,
    #[serde(default)]
    children: Vec<String>,
    #[serde(default)]
    files: Vec<EarlyFile>,
    runtime: Option<f64>,
    #[serde(rename = "runtimeInSeconds")]
    runtime_in_seconds: Option<f64>,
    cores: Option<f64>,
    #[serde(rename = "coreCount")]
    core_count: Option<f64>,
    /// In kilobytes.
    memory: Option<f64>,
    #[serde(rename = "memoryInBytes")]
    memory_in_bytes: Option<f64>,
}

#[derive(Deserialize)]
struct EarlyFile {
    name: String,
    path: Option<String>,
    link: Option<String>,
    size: Option<f64>,
    #[serde(rename = "sizeInBytes")]
    size_in_bytes: Option<f64>,
}

const TASKS: &str = "workflow.tasks";

/// Reads the tasks. A task without a run time takes none. A task for which no dependency is listed depends on those
/// that write its files.
pub(super) fn read(early: Vec<EarlyTask>) -> Result<Workflow, ImportError> {
    let names = names(&early);
    // A name counts before an `id`, and the first task before others.
    let mut places: OrderedMap<&str, usize> = OrderedMap::new();
    let all = || early.iter().enumerate();
    let ids = all().filter_map(|(place, task)| Some((task.id.as_deref()?, place)));
    for (name, place) in all().map(|(place, task)| (task.name.as_str(), place)).chain(ids) {
        places.entry(name).or_insert(place);
    }
    let mut files = Files::default();
    let (mut tasks, mut pairs) = (Vec::new(), Vec::new());
    for (place, (task, name)) in all().zip(names).map(|((place, task), name)| (place, (task, name))) {
        for (nth, name) in task.parents.iter().enumerate() {
            let parent = places.get(name.as_str()).copied().ok_or_else(|| {
                let problem = format!("{}, expected the name of one of {TASKS}", excerpt(name));
                ImportError::json(format!("{}.parents[{nth}]", at(TASKS, place)), problem)
            });
            pairs.push((parent?, place));
        }
        // Some files have new names for tasks and parents, and old ones for children.
        let children = task.children.iter().filter_map(|name| places.get(name.as_str()));
        pairs.extend(children.map(|child| (place, *child)));
        let runtime = task.runtime_in_seconds.or(task.runtime).unwrap_or_default();
        let Some(work) = nanos(runtime) else {
            let problem = format!("{runtime}, expected seconds, at least 0");
            return Err(ImportError::json(format!("{}.runtime", at(TASKS, place)), problem));
        };
        let memory = task.memory_in_bytes.or(task.memory.map(|kilobytes| kilobytes * 1e3));
        let (inputs, outputs) = files.of(task);
        tasks.push(Listed {
            name,
            work,
            cores: task.core_count.or(task.cores).and_then(cores),
            memory: memory.and_then(bytes),
            inputs,
            outputs,
        });
    }
    pairs.extend(implied(&tasks, &pairs, files.sizes.len()));
    Listing { tasks, pairs, sizes: files.sizes, place: TASKS }.assemble()
}

/// The names of the tasks. If several have one, their `id` tells them apart.
fn names(early: &[EarlyTask]) -> Vec<String> {
    let mut count: OrderedMap<&str, u32> = OrderedMap::new();
    for task in early {
        *count.entry(&task.name).or_default() += 1;
    }
    let name = |task: &EarlyTask| match &task.id {
        Some(id) if count.get(task.name.as_str()).is_some_and(|count| *count > 1) => {
            format!("{}_{id}", task.name)
        }
        _ => task.name.clone(),
    };
    early.iter().map(name).collect()
}

/// The dependencies on those that write files, for tasks without listed ones.
fn implied(tasks: &[Listed], pairs: &[(usize, usize)], files: usize) -> Vec<(usize, usize)> {
    let mut writers = vec![None; files];
    for (place, file) in
        tasks.iter().enumerate().flat_map(|(place, task)| task.outputs.iter().map(move |file| (place, file)))
    {
        writers[*file].get_or_insert(place);
    }
    let mut has_parents = vec![false; tasks.len()];
    pairs.iter().for_each(|(_, child)| has_parents[*child] = true);
    let orphans = tasks.iter().enumerate().filter(|(place, _)| !has_parents[*place]);
    let implied = orphans.flat_map(|(place, task)| {
        let writers = task.inputs.iter().filter_map(|file| writers[*file]);
        writers.filter(move |writer| *writer != place).map(move |writer| (writer, place))
    });
    implied.collect()
}

/// All files, by their paths.
#[derive(Default)]
struct Files {
    places: OrderedMap<String, usize>,
    sizes: Vec<u64>,
}

impl Files {
    /// The files that a task reads and writes. If tasks tell different sizes of a file, the largest counts.
    fn of(&mut self, task: &EarlyTask) -> (Vec<usize>, Vec<usize>) {
        let (mut inputs, mut outputs) = (Vec::new(), Vec::new());
        for file in &task.files {
            let path = format!("{}{}", file.path.as_deref().unwrap_or_default(), file.name);
            let place = *self.places.entry(path).or_insert_with(|| {
                self.sizes.push(0);
                self.sizes.len() - 1
            });
            // `as` makes a negative size 0.
            self.sizes[place] =
                self.sizes[place].max(file.size_in_bytes.or(file.size).unwrap_or_default() as u64);
            let link = file.link.as_deref().unwrap_or_default().to_ascii_lowercase();
            if link != "output" {
                inputs.push(place);
            }
            if link != "input" {
                outputs.push(place);
            }
        }
        (inputs, outputs)
    }
}
