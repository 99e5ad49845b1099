//! The data that a copy needs: the nodes that have them, and the hub's estimates of their transfer.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId};
use serde::{Deserialize, Serialize};

use super::catalogue::JobData;
use crate::cluster::hub_node::node;
use crate::hub::encoding::tags::is_network_tag;
use crate::hub::state::Task;
use crate::hub::{Capacity, CopyId, Hub, Rules, State, TaskId};
use crate::trust::Identity;

impl Capacity {
    /// Whether the data of this worker's copies cross a simulated network.
    pub(crate) fn is_networked(&self) -> bool {
        self.tags.iter().any(|tag| is_network_tag(tag))
    }
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) enum DataId {
    Input(TaskId),
    /// The data that a task passes on to one that depends on it.
    Edge {
        to: TaskId,
        from: TaskId,
    },
    /// The input of a spot-check.
    Check(CopyId),
    /// The output of a copy of an offloaded task.
    Output {
        task: TaskId,
        copy: CopyId,
    },
    /// A named file, by the first task of its submission and its position there.
    File {
        job: TaskId,
        file: u32,
    },
}

/// A piece of data that is moved in one transfer.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub(crate) struct Piece {
    pub(crate) id: DataId,
    pub(crate) bytes: u64,
}

#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct MissingData {
    pub(crate) pieces: Vec<Piece>,
    /// The lost tasks that the worker must compute again itself, each with its work. Only the logs of release 0.2.4 lead to any.
    pub(crate) repeats: OrderedMap<TaskId, Duration>,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum DataSource {
    /// The leading hub.
    Hub,
    Node(NodeId),
}

pub(super) enum Location {
    Local,
    /// The piece must be fetched. This is the first of the nodes that have it.
    Remote(DataSource),
    Lost,
}

/// The part of some [`MissingData`] that a worker really lacks, with the sources that were found.
#[derive(Default)]
pub(crate) struct ResolvedSources {
    pub(crate) shortage: MissingData,
    /// The pieces that some node has, each with the first such node.
    pub(crate) found: Vec<(DataSource, Piece)>,
}

impl ResolvedSources {
    pub(crate) fn has_lost_data(&self) -> bool {
        self.found.len() < self.shortage.pieces.len() || !self.shortage.repeats.is_empty()
    }
}

impl JobData {
    /// The task that writes the data with this id. `None` for data that do not pass between tasks, such as an input.
    pub(super) fn writer_of(&self, id: DataId) -> Option<TaskId> {
        match id {
            DataId::Edge { from, .. } => Some(from),
            DataId::File { file, .. } => {
                let position = self.files.as_ref()?.all.get(file as usize)?.writer?;
                Some(TaskId(self.first.0 + u64::from(position)))
            }
            DataId::Input(_) | DataId::Check(_) | DataId::Output { .. } => None,
        }
    }
}

impl Hub {
    /// All data that a copy needs, including those that its worker already has.
    pub(crate) fn data_needed_by(&self, copy: CopyId) -> MissingData {
        let state = &self.state;
        let pieces = match state.assignment(copy) {
            Some(check) if check.right.is_some() => {
                vec![Piece { id: DataId::Check(copy), bytes: check.data.0 }]
            }
            Some(assignment) => {
                state.pieces_of(assignment.task, state.catalogue.job_of(assignment.task)).collect()
            }
            None => Vec::new(),
        };
        MissingData { pieces, ..MissingData::default() }
    }

    /// Finds a source for each piece that a worker lacks for a task.
    pub(crate) fn find_sources(&self, who: Identity, task: TaskId, shortage: MissingData) -> ResolvedSources {
        let state = &self.state;
        let job = state.catalogue.job_of(task);
        let MissingData { pieces: mut open, repeats } = shortage;
        let mut sourced =
            ResolvedSources { shortage: MissingData { pieces: Vec::new(), repeats }, found: Vec::new() };
        while let Some(piece) = open.pop() {
            let location = match job {
                Some(job) => state.locate(job, task, piece, Some(who)),
                None => self.locate_without_catalogue(piece, who),
            };
            match (location, piece.id) {
                (Location::Local, _) => {}
                (Location::Remote(source), _) => {
                    sourced.found.push((source, piece));
                    sourced.shortage.pieces.push(piece);
                }
                (Location::Lost, DataId::Edge { from, .. }) if job.is_none() => {
                    if sourced.shortage.repeats.insert(from, state.work_at_unit_speed(from, who)).is_none() {
                        open.extend(state.pieces_of(from, None));
                    }
                }
                (Location::Lost, _) => sourced.shortage.pieces.push(piece),
            }
        }
        sourced
    }

    /// Locates a piece whose job is not in the catalogue: the input of a plain task, or any data in the logs of release 0.2.4.
    fn locate_without_catalogue(&self, piece: Piece, who: Identity) -> Location {
        match piece.id {
            _ if piece.bytes == 0 => Location::Local,
            DataId::Input(task) => match self.state.source_of_input(task, who) {
                DataSource::Node(holder) if holder == node(who) => Location::Local,
                source => Location::Remote(source),
            },
            DataId::Edge { from, .. } => {
                // The hub stands in for a task that it has computed itself, or has forgotten.
                let Some(first) = self.state.producer_of(from) else {
                    return Location::Remote(DataSource::Hub);
                };
                let mut producers = [first].into_iter().chain(self.supporters(from).into_iter().flatten());
                match producers.find(|producer| self.has_worker(*producer)) {
                    Some(producer) if node(producer) == node(who) => Location::Local,
                    Some(producer) => Location::Remote(DataSource::Node(node(producer))),
                    None => Location::Lost,
                }
            }
            DataId::Check(_) | DataId::Output { .. } | DataId::File { .. } => {
                Location::Remote(DataSource::Hub)
            }
        }
    }

    /// The registered holders of a piece besides `first`, in the order in which a worker should try them. Returns `None` if no other
    /// worker, registered or absent, has the piece or can get it.
    pub(crate) fn other_holders(&self, task: TaskId, piece: Piece, first: NodeId) -> Option<Vec<NodeId>> {
        let job = self.state.catalogue.job_of(task)?;
        let mut others = self.state.holders(job, task, piece.id).filter(|who| node(*who) != first).peekable();
        if !matches!(piece.id, DataId::File { .. }) {
            others.peek()?;
        }
        Some(others.filter(|who| self.has_worker(*who)).map(node).collect())
    }

    /// The pieces that a validated task passes on to planned tasks, each with the planned task and its worker.
    pub(crate) fn planned_data_of(&self, from: TaskId) -> impl Iterator<Item = (TaskId, Identity, Piece)> {
        let state = &self.state;
        let job = state.catalogue.job_of(from);
        let from = from.original();
        let dependents = state.tasks.get(&from).into_iter().flat_map(|task| &task.dependents);
        let planned = dependents.filter_map(|to| Some((*to, state.tasks.get(to)?.place.as_ref()?.worker)));
        planned.flat_map(move |(to, worker)| {
            let is_written = move |piece: &Piece| match piece.id {
                DataId::Edge { from: writer, .. } => writer == from,
                id => job.and_then(|job| job.writer_of(id)) == Some(from),
            };
            state.pieces_of(to, job).filter(is_written).map(move |piece| (to, worker, piece))
        })
    }

    /// The node to which the output of a task returns.
    pub(crate) fn destination_of(&self, id: TaskId) -> Option<NodeId> {
        self.state.destination_of(id, self.state.tasks.get(&id)?, &self.rules)
    }
}

impl State {
    /// The data that a task reads: its input, and either its files or the edges that lead to it.
    pub(super) fn pieces_of<'a>(
        &'a self,
        to: TaskId,
        job: Option<&'a JobData>,
    ) -> impl Iterator<Item = Piece> {
        let task = self.tasks.get(&to);
        let named = job.and_then(|job| Some((job.first, job.files.as_deref()?)));
        let read = move || {
            named.into_iter().flat_map(move |(first, files)| {
                files
                    .read_by((to.original().0 - first.0) as usize)
                    .map(move |(file, about)| (DataId::File { job: first, file }, about))
            })
        };
        let from_outside: u64 =
            read().filter(|(_, file)| file.writer.is_none()).map(|(_, file)| file.bytes).sum();
        let input = task.map(|task| Piece {
            id: DataId::Input(to),
            bytes: task.spec.input.0.saturating_sub(from_outside),
        });
        let edges = task.filter(|_| named.is_none()).into_iter().flat_map(|task| &task.dependencies);
        let edges = edges.map(move |&(from, data)| Piece { id: DataId::Edge { to, from }, bytes: data.0 });
        input.into_iter().chain(edges).chain(read().map(|(id, file)| Piece { id, bytes: file.bytes }))
    }

    /// The workers that hold the data with this id, beginning with those that produced them or had them from the start.
    fn holders<'a>(&'a self, job: &'a JobData, reader: TaskId, id: DataId) -> impl Iterator<Item = Identity> {
        let writer = job.writer_of(id);
        let producers = writer.and_then(|writer| job.producers.get(&writer)).into_iter().flatten().copied();
        // A file's initial holders are its first receivers. All its readers see one order, or a worker would fetch it from two of them.
        let homes = matches!(id, DataId::Input(_)).then(|| self.intact_holders_of(reader));
        let homes = homes.into_iter().flatten().map(Identity::from);
        let receivers = if let DataId::File { file, .. } = id { job.receivers.get(&file) } else { None };
        producers.chain(homes).chain(receivers.into_iter().flatten().copied())
    }

    /// Finds a piece that the task `reader` needs: at the worker `who`, at another node, or nowhere.
    pub(super) fn locate(
        &self,
        job: &JobData,
        reader: TaskId,
        piece: Piece,
        who: Option<Identity>,
    ) -> Location {
        if piece.bytes == 0 {
            return Location::Local;
        }
        if matches!(piece.id, DataId::Check(_)) {
            return Location::Remote(DataSource::Hub);
        }
        let mut first = None;
        for holder in self.holders(job, reader, piece.id) {
            if who.is_some_and(|who| holder == who || holder == node(who).into()) {
                return Location::Local;
            }
            first = first.or_else(|| self.workers.worker(holder).map(|_| node(holder)));
        }
        let source = match job.writer_of(piece.id) {
            // The hub stands in for a task that it has computed itself, or has forgotten.
            Some(writer) if !job.producers.contains_key(&writer) => Some(DataSource::Hub),
            Some(writer) => first
                .map(DataSource::Node)
                .or_else(|| self.tasks.get(&writer).is_none().then_some(DataSource::Hub)),
            None if self.jobs.holders_of(reader).next().is_none() => Some(DataSource::Hub),
            // An initial holder that is not registered is a hub, or may return.
            None => {
                let origin = self
                    .intact_holders_of(reader)
                    .find(|home| Some(*home) == self.jobs.sole_hub_origin(reader));
                origin.or(first).or_else(|| self.intact_holders_of(reader).next()).map(DataSource::Node)
            }
        };
        source.map_or(Location::Lost, Location::Remote)
    }

    /// The worker whose answer to a task was accepted, unless the hub computed it.
    fn producer_of(&self, id: TaskId) -> Option<Identity> {
        Some(self.tasks.get(&id)?.votes.accepted()?.answer).filter(|who| *who != Identity::HUB)
    }

    /// The source of a task's input: the worker itself, else a registered holder, else the first absent one, else the hub.
    fn source_of_input(&self, id: TaskId, who: Identity) -> DataSource {
        let rank = |holder: &NodeId| (*holder != node(who), self.workers.worker((*holder).into()).is_none());
        self.jobs.holders_of(id).min_by_key(rank).map_or(DataSource::Hub, DataSource::Node)
    }

    /// The origin to which a task's output returns, if it does. In a workflow, the outputs of the last tasks return. In an imported one, so
    /// do the files that no task reads.
    fn destination_of(&self, id: TaskId, task: &Task, rules: &Rules) -> Option<NodeId> {
        let origin = self.jobs.origin_of(id).filter(|_| !id.is_recomputation())?;
        let is_from_file = || self.extras.profiles.get(&id).is_some_and(|profile| profile.in_workflow);
        let returns =
            task.dependents.is_empty() || rules.tracks_data() && task.spec.output.0 > 0 && is_from_file();
        returns.then_some(origin)
    }

    /// The amount of data that a task moves if this worker computes it, [scaled](Self::scale_by_rate) to their paths.
    pub(in crate::hub) fn missing_bytes(&self, id: TaskId, task: &Task, who: Identity, rules: &Rules) -> u64 {
        if let Some(job) = self.catalogue.job_of(id) {
            let pieces = self.pieces_of(id, Some(job));
            return self
                .bytes_to_fetch(job, id, pieces, who, rules)
                .saturating_add(self.bytes_to_return(id, task, who, rules));
        }
        let of_dependencies =
            task.dependencies.iter().map(|(dependency, data)| match self.producer_of(*dependency) {
                Some(source) if source == who => 0,
                source => {
                    self.scale_by_rate(data.0, (node(source.unwrap_or(Identity::HUB)), node(who)), who, rules)
                }
            });
        of_dependencies.fold(self.own_io_bytes(id, task, who, rules), u64::saturating_add)
    }

    /// The part of [`missing_bytes`](Self::missing_bytes) that does not come from dependencies: the input, and an output that returns.
    pub(in crate::hub) fn own_io_bytes(&self, id: TaskId, task: &Task, who: Identity, rules: &Rules) -> u64 {
        let here = node(who);
        let input = match (self.catalogue.job_of(id), self.source_of_input(id, who)) {
            _ if task.spec.input.0 == 0 => 0,
            (Some(job), _) => {
                let inputs = self.pieces_of(id, Some(job)).filter(|piece| job.writer_of(piece.id).is_none());
                self.bytes_to_fetch(job, id, inputs, who, rules)
            }
            (None, DataSource::Node(holder)) if holder == here => 0,
            (None, DataSource::Node(holder)) => {
                self.scale_by_rate(task.spec.input.0, (holder, here), who, rules)
            }
            (None, DataSource::Hub) => {
                self.scale_by_rate(task.spec.input.0, (node(Identity::HUB), here), who, rules)
            }
        };
        input.saturating_add(self.bytes_to_return(id, task, who, rules))
    }

    fn bytes_to_fetch(
        &self,
        job: &JobData,
        id: TaskId,
        pieces: impl Iterator<Item = Piece>,
        who: Identity,
        rules: &Rules,
    ) -> u64 {
        let bytes = pieces.map(|piece| {
            let from = match self.locate(job, id, piece, Some(who)) {
                Location::Local => return 0,
                Location::Remote(DataSource::Node(holder)) => holder,
                Location::Remote(DataSource::Hub) | Location::Lost => node(Identity::HUB),
            };
            self.scale_by_rate(piece.bytes, (from, node(who)), who, rules)
        });
        bytes.fold(0, u64::saturating_add)
    }

    fn bytes_to_return(&self, id: TaskId, task: &Task, who: Identity, rules: &Rules) -> u64 {
        let origin = self.destination_of(id, task, rules).filter(|origin| *origin != node(who));
        origin.map_or(0, |origin| self.scale_by_rate(task.spec.output.0, (node(who), origin), who, rules))
    }

    /// Scales `bytes` to take as long at the worker's rate as on the path between two nodes. [`Identity::HUB`] is the slowest hub.
    pub(in crate::hub) fn scale_by_rate(
        &self,
        bytes: u64,
        (from, to): (NodeId, NodeId),
        who: Identity,
        rules: &Rules,
    ) -> u64 {
        let scaled = || {
            let of_path = rules.topology.paths.as_ref()?.between(from, to)?;
            let own = self.workers.worker(who)?.capacity.rate;
            let scaled = (u128::from(bytes) * u128::from(own.0)).div_ceil(of_path.0.into());
            Some(u64::try_from(scaled).unwrap_or(u64::MAX))
        };
        scaled().unwrap_or(bytes)
    }
}
