//! Abstract workflows of Pegasus: DAX, with run times as in the synthetic workflows of Bharathi et al. (WORKS 2008).

mod order;

use roxmltree::{Document, Node};
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::files::{Listed, Listing, cores, nanos};
use super::{ImportError, Workflow, excerpt, shortened};
use order::{Disorder, PAIRS_MAX};

/// The numbers below 0 in a workflow. Pegasus's generator draws some, as in Epigenomics_997. They count as 0.
#[derive(Clone, Copy, Debug, Default)]
struct Negatives {
    run_times: usize,
    sizes: usize,
}

impl Negatives {
    fn warning(self) -> Option<String> {
        let Self { run_times, sizes } = self;
        (run_times + sizes > 0)
            .then(|| format!("negative numbers count as 0 (run times: {run_times}, sizes: {sizes})"))
    }
}

/// Reads a workflow. The name of a task is the `name` and the `id` of its job, and its work is its `runtime`, in
/// seconds. A job depends on its parents, and on the jobs that write its files: see [`order`].
pub(super) fn read(text: &str) -> Result<Workflow, ImportError> {
    let document = Document::parse(text).map_err(|error| {
        let place = error.pos();
        ImportError::text(place.row as usize, place.col as usize, shortened(&error.to_string()))
    })?;
    let wrong = |node: Node<'_, '_>, problem: String| {
        let place = document.text_pos_at(node.range().start);
        ImportError::text(place.row as usize, place.col as usize, problem)
    };
    let root = document.root_element();

    if let Some(inner) = all(root, "dax").chain(all(root, "dag")).next() {
        return Err(wrong(inner, "a workflow within a workflow has no run time, expected a `job`".into()));
    }

    let mut places: OrderedMap<&str, usize> = OrderedMap::new();
    let (mut files, mut sizes): (OrderedMap<&str, usize>, Vec<u64>) = (OrderedMap::new(), Vec::new());
    let mut tasks = Vec::new();
    let mut negatives = Negatives::default();
    let mut of_several_sizes = OrderedSet::new();
    for job in all(root, "job") {
        let id = job.attribute("id").ok_or_else(|| wrong(job, "this job has no `id`".into()))?;
        if places.insert(id, tasks.len()).is_some() {
            return Err(wrong(job, format!("{} is the id of another job already", excerpt(id))));
        }
        let runtime =
            job.attribute("runtime").and_then(|seconds| nanos(amount(seconds, &mut negatives.run_times)?));
        let problem = || wrong(job, format!("job {} has no `runtime`, expected seconds", excerpt(id)));
        let name = job.attribute("name").map_or_else(|| id.to_owned(), |name| format!("{name}_{id}"));
        let mut task = Listed { name, work: runtime.ok_or_else(problem)?, ..Listed::default() };
        if let Some(text) = job.attribute("cores").map(str::trim).filter(|text| !text.is_empty()) {
            let count = text
                .parse()
                .map_err(|_| wrong(job, format!("{}, expected a number of `cores`", excerpt(text))))?;
            task.cores = cores(count);
        }
        for uses in ["uses", "stdin", "stdout"].into_iter().flat_map(|name| all(job, name)) {
            let Some(file) = uses.attribute("file").or(uses.attribute("name")) else { continue };
            let place = *files.entry(file).or_insert_with(|| {
                sizes.push(0);
                sizes.len() - 1
            });
            let size = size(uses, &mut negatives.sizes).map_err(|problem| wrong(uses, problem))?;
            if size > 0 && sizes[place] > 0 && size != sizes[place] {
                of_several_sizes.insert(place);
            }
            sizes[place] = sizes[place].max(size);
            let usual = if uses.tag_name().name() == "stdout" { "output" } else { "input" };
            match uses.attribute("link").unwrap_or(usual).trim().to_ascii_lowercase().as_str() {
                "input" => task.inputs.push(place),
                "output" => task.outputs.push(place),
                "inout" => {
                    task.inputs.push(place);
                    task.outputs.push(place);
                }
                "none" | "checkpoint" => {}
                other => {
                    let expected = "expected the link `input`, `output`, `inout`, `checkpoint` or `none`";
                    return Err(wrong(uses, format!("{}, {expected}", excerpt(other))));
                }
            }
        }
        tasks.push(task);
    }
    let find = |node: Node<'_, '_>| {
        let name = node.attribute("ref").unwrap_or_default();
        let known = places.get(name).copied();
        known.ok_or_else(|| wrong(node, format!("{}, expected the id of a job", excerpt(name))))
    };
    let mut declared = OrderedSet::new();
    for child in all(root, "child") {
        let place = find(child)?;
        for parent in all(child, "parent") {
            declared.insert((find(parent)?, place));
        }
    }
    let pairs = order::dependencies(&tasks, sizes.len(), &declared).map_err(|disorder| match disorder {
        Disorder::Cycle(index) => {
            let job = all(root, "job").nth(index).unwrap_or(root);
            let id = excerpt(job.attribute("id").unwrap_or_default());
            wrong(job, format!("job {id} needs itself: it lies on a cycle of parents, or of files that jobs write and read"))
        }
        Disorder::TooEntangled => {
            let expected = format!("expected at most {PAIRS_MAX} pairs of a writer and a reader");
            wrong(root, format!("too many jobs share files, {expected}, and few files with several writers"))
        }
    })?;
    let mut workflow = Listing { tasks, pairs, sizes, place: "job" }.assemble()?;
    workflow.doubts.extend(negatives.warning());
    if let Some((name, _)) = files.iter().find(|(_, place)| of_several_sizes.contains(place)) {
        let (count, example) = (of_several_sizes.len(), excerpt(name));
        workflow
            .doubts
            .push(format!("files with several sizes count with the largest one: {count}, such as {example}"));
    }
    Ok(workflow)
}

/// The size of a file in bytes, or 0 if the element tells none.
fn size(uses: Node<'_, '_>, negatives: &mut usize) -> Result<u64, String> {
    let Some(text) = uses.attribute("size").map(str::trim).filter(|text| !text.is_empty()) else {
        return Ok(0);
    };
    let bytes =
        amount(text, negatives).ok_or_else(|| format!("{}, expected a size in bytes", excerpt(text)))?;
    Ok(bytes as u64)
}

/// A finite number. A negative one is counted, and becomes 0.
fn amount(text: &str, negatives: &mut usize) -> Option<f64> {
    let number = text.trim().parse::<f64>().ok().filter(|number| number.is_finite())?;
    *negatives += usize::from(number < 0.0);
    Some(number.max(0.0))
}

/// The elements of this name within another.
fn all<'a, 'input>(parent: Node<'a, 'input>, name: &'static str) -> impl Iterator<Item = Node<'a, 'input>> {
    parent.children().filter(move |child| child.tag_name().name() == name)
}
