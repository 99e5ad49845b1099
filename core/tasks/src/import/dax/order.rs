//! The dependencies that follow from files: a job that reads a file waits for the jobs that write it, as in SimGrid.
//!
//! Several jobs may write a file of one name. Then a reader does not wait for a writer that must run after it, and so
//! writes a later version. If `<child>` names a writer as a parent of the reader, the reader does not wait for other
//! writers with readers of their own, either: these are separate files with one name.

use petgraph::algo::toposort;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{Dfs, Walker};
use seedbed_contract::ordered::OrderedSet;

use crate::import::files::{COMPARISONS_MAX, Listed};

/// The maximum number of pairs of a job that writes a file and a job that reads it.
pub(super) const PAIRS_MAX: usize = 10_000_000;

/// The reason why the jobs have no order.
pub(super) enum Disorder {
    /// The job with this index waits for itself.
    Cycle(usize),
    /// Finding the order would take too long.
    TooEntangled,
}

/// The jobs that use a file, by their indexes.
#[derive(Clone, Default)]
struct Users {
    writers: Vec<usize>,
    readers: Vec<usize>,
}

/// All dependencies: the job that comes first, and the one that waits for it. `declared` are those of `<child>`.
pub(super) fn dependencies(
    jobs: &[Listed],
    files: usize,
    declared: &OrderedSet<(usize, usize)>,
) -> Result<Vec<(usize, usize)>, Disorder> {
    let users = users(jobs, files);
    if users.iter().map(|file| file.writers.len() * file.readers.len()).sum::<usize>() > PAIRS_MAX {
        return Err(Disorder::TooEntangled);
    }
    let mut graph = DiGraph::<(), ()>::new();
    let nodes: Vec<NodeIndex> = jobs.iter().map(|_| graph.add_node(())).collect();
    graph.extend_with_edges(declared.iter().map(|&(from, to)| (nodes[from], nodes[to])));
    for file in &users {
        if let [writer] = file.writers[..] {
            let readers = file.readers.iter().filter(|reader| **reader != writer);
            graph.extend_with_edges(readers.map(|reader| (nodes[writer], nodes[*reader])));
        }
    }

    // These join the graph only in the end, so that the order of the files in the text does not matter.
    let mut further = Vec::new();
    let mut steps = 0;
    for file in users.iter().filter(|file| file.writers.len() > 1) {
        let has_reader =
            |writer: &usize| file.readers.iter().any(|reader| declared.contains(&(*writer, *reader)));
        let without_reader: Vec<usize> =
            file.writers.iter().copied().filter(|writer| !has_reader(writer)).collect();
        for &reader in &file.readers {
            let has_writer = file.writers.iter().any(|writer| declared.contains(&(*writer, reader)));
            let writers = if has_writer { &without_reader } else { &file.writers };
            if writers.is_empty() {
                continue;
            }
            // The reader itself is among them.
            let later: OrderedSet<NodeIndex> = Dfs::new(&graph, nodes[reader]).iter(&graph).collect();
            steps += later.iter().map(|job| 1 + graph.neighbors(*job).count()).sum::<usize>();
            if steps > COMPARISONS_MAX {
                return Err(Disorder::TooEntangled);
            }
            let earlier: Vec<usize> =
                writers.iter().copied().filter(|writer| !later.contains(&nodes[*writer])).collect();
            if earlier.is_empty() && !has_writer && !file.writers.contains(&reader) {
                return Err(Disorder::Cycle(reader));
            }
            further.extend(earlier.into_iter().map(|writer| (nodes[writer], nodes[reader])));
        }
    }
    graph.extend_with_edges(further);
    toposort(&graph, None).map_err(|cycle| Disorder::Cycle(cycle.node_id().index()))?;
    Ok(graph.raw_edges().iter().map(|edge| (edge.source().index(), edge.target().index())).collect())
}

/// For each file, the jobs that use it, each once.
fn users(jobs: &[Listed], files: usize) -> Vec<Users> {
    let mut users = vec![Users::default(); files];
    for (index, job) in jobs.iter().enumerate() {
        job.outputs.iter().for_each(|file| users[*file].writers.push(index));
        job.inputs.iter().for_each(|file| users[*file].readers.push(index));
    }
    for file in &mut users {
        file.writers.dedup();
        file.readers.dedup();
    }
    users
}
