//! Keys of `[workload.command]` for which a protocol's [`Load`](Subject::Load) has no fields.

use crate::distribution::Files;
use crate::settings::{self, Node, Problem, Problems, Setting, Shape};
use crate::{Dice, Duration, Subject, Turn};

/// All keys of one workload's `[workload.command]`, and the commands that follow from them.
///
/// A protocol needs this only if its [`Load`](Subject::Load) cannot take more fields, because other programs construct it.
/// Declare a private type with [`settings!`](crate::settings!) that has the `Load` as a `flat` field, and name it in
/// [`Subject::workload_keys`].
pub trait CommandGenerator<P: Subject>: Send + Sync {
    /// The keys that the methods of [`Subject`] get.
    fn load(&self) -> P::Load;

    /// Compares all keys with the configuration, in the place of [`Subject::mismatch`], and reads the files that they name.
    /// Seedbed calls this before the runs.
    ///
    /// # Errors
    /// The key that is wrong, and the problem. Seedbed sets the problem's place in the file.
    fn prepare(&mut self, setup: WorkloadSetup<'_, P>) -> Result<(), (&'static str, Box<Problem>)> {
        let _ = setup;
        Ok(())
    }

    /// Puts into the configuration what the nodes must know for these commands. Seedbed calls this after
    /// [`prepare`](Self::prepare). Returns whether there is anything: a recording has only the parameters, so such a run cannot be
    /// recorded.
    fn configure(&self, config: &mut P::Config) -> bool {
        let _ = config;
        false
    }

    /// Takes the place of [`Subject::command`]. `load` has been through [`Subject::supply_shared`] and [`Subject::fit`].
    fn command(&self, load: &P::Load, turn: Turn, dice: &mut Dice<'_>) -> Option<P::Command>;

    /// The data that must be stored before the clients start.
    #[doc(hidden)]
    fn preloading(&self, config: &P::Config) -> Option<Preloading> {
        let _ = config;
        None
    }

    /// The command that stores one item of the [`preloading`](Self::preloading). Without an item, one that changes nothing, and
    /// succeeds once the system serves.
    #[doc(hidden)]
    fn preload_command(&self, item: Option<u64>, dice: &mut Dice<'_>) -> Option<P::Command> {
        let _ = (item, dice);
        None
    }
}

/// See `CommandGenerator::preloading`.
#[derive(Clone, Copy, Debug)]
pub struct Preloading {
    /// The number of items.
    pub items: u64,
    /// How long all nodes need to join a system that has begun to serve, apart from round trips.
    pub settling: Duration,
    /// What an item costs the disk of a node, on average: the number of synced writes, and their bytes.
    pub writes: f64,
    /// See `writes`.
    pub bytes: f64,
    /// The bytes that may wait for a node's disk before the protocol treats the node as overloaded.
    pub backlog_bytes: u64,
}

/// What a [`CommandGenerator`] may read and change before the runs.
#[non_exhaustive]
pub struct WorkloadSetup<'a, P: Subject> {
    /// The configuration of the nodes.
    pub config: &'a P::Config,
    /// The files beside the scenario.
    pub files: &'a dyn Files,
    /// Whether the scenario has an `[overlay]`.
    pub has_overlay: bool,
    /// The log that each node finds at its first start, and after the loss of its disk, with the data that the commands need. It
    /// has what the earlier workloads have added.
    pub initial_log: &'a mut Vec<P::Record>,
}

impl<P: Subject> std::fmt::Debug for WorkloadSetup<'_, P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WorkloadSetup").finish_non_exhaustive()
    }
}

/// Makes a [`WorkloadSetup`].
pub fn workload_setup<'a, P: Subject>(
    config: &'a P::Config,
    files: &'a dyn Files,
    has_overlay: bool,
    initial_log: &'a mut Vec<P::Record>,
) -> WorkloadSetup<'a, P> {
    WorkloadSetup { config, files, has_overlay, initial_log }
}

/// Names the [`CommandGenerator`] of a protocol, whose type can thus stay private.
pub struct WorkloadKeys<P: Subject> {
    shape: fn() -> Shape,
    read: fn(Option<&Node>, Option<&dyn Files>) -> ReadResult<P>,
}

type ReadResult<P> = Result<Box<dyn CommandGenerator<P>>, Problems>;

impl<P: Subject> WorkloadKeys<P> {
    /// The keys of this type.
    #[must_use]
    pub fn of<G: CommandGenerator<P> + Setting + Default + 'static>() -> Self {
        Self {
            shape: G::shape,
            read: |command, files| {
                let generator = command.map_or_else(|| Ok(G::default()), settings::read)?;
                Ok(Box::new(match files {
                    Some(files) => settings::with_files(generator, files)?,
                    None => generator,
                }))
            },
        }
    }
}

impl<P: Subject> std::fmt::Debug for WorkloadKeys<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WorkloadKeys").finish_non_exhaustive()
    }
}

/// What `[workload.command]` may hold.
#[must_use]
pub fn workload_shape<P: Subject>() -> Shape {
    P::workload_keys().map_or_else(P::Load::shape, |keys| (keys.shape)())
}

/// Reads `[workload.command]`, which a scenario may leave out. With `files`, it also reads the samples of distributions.
///
/// # Errors
/// All that is wrong with it.
pub fn read_generator<P: Subject>(
    keys: &WorkloadKeys<P>,
    command: Option<&Node>,
    files: Option<&dyn Files>,
) -> ReadResult<P> {
    (keys.read)(command, files)
}
