//! The command `seedbed` and its workers, as `seedbed/__main__.py` starts them.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use pyo3::exceptions::{PyOSError, PyRuntimeError};
use pyo3::prelude::*;
use seedbed_contract::distribution::Files;
use seedbed_contract::policy::Definition;
use seedbed_framework::embedding::Embedding;
use seedbed_library::opaque::Program;
use seedbed_runner::batch::supervise::{self, describe_hangs_with};
use seedbed_runner::batch::workers::fixed_seeds::note_generator_seed;
use seedbed_runner::batch::workers::warm_pool::begin_warm_command;
use seedbed_runner::batch::workers::{Parent, Start, serve_each};
use seedbed_runner::common::run_context;
use seedbed_runner::library;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::guests::{self, DebuggerStop, GuestName, Loader};

use crate::class::Class;
use crate::interpreter::describe_hang;
use crate::policy;
use crate::probe::DEBUGGER_STOP;
use crate::scope::FILES;

/// After its command, the process ends within this time, even if a step that hangs keeps the interpreter.
const EXIT_WITHIN: Duration = Duration::from_secs(3);

static IS_DEPLOYED: AtomicBool = AtomicBool::new(false);

/// Whether this process is a node of a real cluster, or replays one.
pub(crate) fn is_deployed() -> bool {
    IS_DEPLOYED.load(Ordering::Relaxed)
}

/// Only the nodes of a real cluster hear of members. Their replay must forgive what they have forgiven.
pub(crate) fn note_members() {
    IS_DEPLOYED.store(true, Ordering::Relaxed);
}

/// The attributes of a `seedbed._host.Host`.
#[derive(FromPyObject)]
struct Host {
    /// The words with which a user runs the command.
    name: String,
    python: OsString,
    library: PathBuf,
    interpreter: String,
    progress_seconds: Option<f64>,
    is_deployed: bool,
}

/// `-P` keeps the files of the working folder from hiding modules.
const AS_MODULE: [&str; 2] = ["-P", "-m"];

struct PythonLoader {
    host: Py<PyAny>,
    python: OsString,
}

impl PythonLoader {
    fn install(host: &Bound<'_, PyAny>) -> PyResult<Arc<Self>> {
        let Host { name, python, library, interpreter, progress_seconds, is_deployed } = host.extract()?;
        IS_DEPLOYED.store(is_deployed, Ordering::Relaxed);
        describe_hangs_with(describe_hang);
        seedbed_framework::embedding::find_executors_with(crate::executor::find);
        let arguments = AS_MODULE.into_iter().chain(["seedbed"]).map(OsString::from).collect();
        let progress_interval = progress_seconds.map(Duration::from_secs_f64);
        Embedding { name, program: python.clone(), arguments, library, interpreter, progress_interval }
            .install();
        Ok(Arc::new(Self { host: host.clone().unbind(), python }))
    }
}

impl Loader for PythonLoader {
    fn load(
        &self,
        name: &'static str,
        guest: GuestName<'_>,
        folder: &Path,
        files: &dyn Files,
    ) -> Result<Registry, String> {
        self.load_mix(name, guest, &[], folder, files)
    }

    fn load_mix(
        &self,
        name: &'static str,
        GuestName { file, class }: GuestName<'_>,
        of_classes: &[GuestName<'_>],
        folder: &Path,
        files: &dyn Files,
    ) -> Result<Registry, String> {
        let companions: Vec<_> = of_classes.iter().map(|guest| (guest.file, guest.class)).collect();
        let class = Python::attach(|py| {
            let source =
                FILES.set(files, || self.host.call_method1(py, "load", (file, class, folder, companions)));
            Class::of(source.map_err(|error| error.value(py).to_string())?.bind(py))
        })?;
        if class.is_crdt() {
            return Ok(crate::crdt::registry(name, class));
        }
        #[cfg(unix)]
        let driver = Some(seedbed_real::opaque_driver());
        #[cfg(not(unix))]
        let driver = None;
        Ok(Program::new(class).add_to(Registry::default(), name, driver))
    }

    fn load_policy(
        &self,
        kind: &'static str,
        guest: GuestName<'_>,
        folder: &Path,
        files: &dyn Files,
    ) -> Result<Definition, String> {
        Python::attach(|py| {
            let arguments = (kind, guest.file, guest.class, folder);
            let source = FILES.set(files, || self.host.call_method1(py, "load_policy", arguments));
            policy::definition(kind, source.map_err(|error| error.value(py).to_string())?.bind(py))
        })
    }

    fn change_of_shared_policy_state(&self) -> Option<String> {
        let change = Python::attach(|py| {
            py.import("seedbed.policy._source")?.call_method0("change_of_shared_state")?.extract()
        });
        change.unwrap_or_else(|error| Some(crate::class::not_isolated(&error)))
    }

    fn around_policy_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        policy::around_run(seed, run);
    }

    fn worker(&self) -> Command {
        let mut command = Command::new(&self.python);
        command.args(AS_MODULE).arg("seedbed._worker");
        command
    }

    fn debug(&self, stop: DebuggerStop) {
        let armed = Python::attach(|py| {
            py.import("seedbed._debugging")?.call_method1("arm", (&stop.check, &stop.message)).map(drop)
        });
        match armed {
            Ok(()) => drop(DEBUGGER_STOP.set(stop)),
            Err(error) => guests::warn(format!("cannot start the debugger: {error}")),
        }
    }
}

/// Runs the command with these arguments, and returns its exit code.
#[pyfunction]
pub(crate) fn main(host: &Bound<'_, PyAny>, arguments: Vec<OsString>) -> PyResult<u8> {
    let loader = PythonLoader::install(host)?;
    let arguments = std::iter::once("seedbed".into()).chain(arguments).collect();
    Ok(host.py().detach(|| {
        let code = seedbed::cli().loader(loader).run_with(arguments);
        // Only the `main` of a Rust program flushes by itself. Nobody may be listening.
        let _ = std::io::Write::flush(&mut std::io::stdout());
        std::thread::spawn(move || {
            std::thread::sleep(EXIT_WITHIN);
            std::process::exit(code.into())
        });
        code
    }))
}

/// Runs one of the many commands of a warm process, and returns its exit code.
#[pyfunction]
pub(crate) fn main_warm(host: &Bound<'_, PyAny>, arguments: Vec<OsString>) -> PyResult<u8> {
    let loader = PythonLoader::install(host)?;
    let arguments = std::iter::once("seedbed".into()).chain(arguments).collect();
    Ok(host.py().detach(|| {
        begin_warm_command();
        // Describing the commands for clusters would take longer than a tiny run.
        let code = seedbed_framework::cli().register(|_| registry_with(loader)).run_with(arguments);
        let _ = std::io::Write::flush(&mut std::io::stdout());
        code
    }))
}

fn registry_with(loader: Arc<PythonLoader>) -> Registry {
    static FIRST: LazyLock<Registry> = LazyLock::new(built_in_protocols);
    built_in_protocols().with_keys_of(&FIRST).with_loader(loader)
}

fn built_in_protocols() -> Registry {
    seedbed_maelstrom::register(seedbed::protocols::built_in())
}

/// Works for the parent process. `host()` gives a `seedbed._worker.Start` for each experiment. `redirect` must take standard
/// input and output away from the user's code.
#[pyfunction]
pub(crate) fn serve(host: Py<PyAny>, redirect: &Bound<'_, PyAny>) -> PyResult<()> {
    let parent = Parent::of_standard_streams()?;
    redirect.call0()?;
    let start = |py: Python<'_>| -> PyResult<Start<Registry>> {
        let started = host.bind(py).call0()?;
        let loader = PythonLoader::install(&started.getattr("host")?)?;
        Ok(Start::new(registry_with(loader), started.getattr("files")?.extract()?))
    };
    redirect.py().detach(|| {
        let served = serve_each(parent, || Python::attach(start).map_err(|error| error.to_string()));
        // A pipe fails only if the parent has ended, which then needs no message.
        std::process::exit(served.is_err().into())
    })
}

/// The text of a file of the code that is being loaded.
#[pyfunction]
pub(crate) fn read_file(name: &str) -> PyResult<String> {
    if !FILES.is_set() {
        return Err(PyRuntimeError::new_err("no code is being loaded"));
    }
    FILES.with(|files| files.read(name)).map_err(PyOSError::new_err)
}

/// Notes the hash of a generator's seed. The warning is for the case that all runs have the same.
#[pyfunction]
pub(crate) fn note_seed(warning: String, seed: i64) {
    note_generator_seed(warning, seed as u64);
}

/// The text of the built-in scenario of this name, or None.
#[pyfunction]
pub(crate) fn built_in_scenario(name: &str) -> Option<&'static str> {
    library::find(seedbed::protocols::built_in().library().scenarios, name).map(|scenario| scenario.text)
}

/// The text of the scenario of `seedbed.property_test`. `further` has the other fields of `PropertyTest`, as JSON.
#[pyfunction]
#[pyo3(signature = (protocol, sizes, conditions, has_commands, has_duplicates, further = "{}"))]
pub(crate) fn property_scenario(
    protocol: String,
    sizes: Vec<u32>,
    conditions: Vec<String>,
    has_commands: bool,
    has_duplicates: bool,
    further: &str,
) -> PyResult<String> {
    let mut test: seedbed_framework::PropertyTest = serde_json::from_str(further)
        .map_err(|error| pyo3::exceptions::PyValueError::new_err(error.to_string()))?;
    (test.protocol, test.sizes, test.conditions) = (protocol, sizes, conditions);
    (test.has_commands, test.bears_duplicates) = (has_commands, has_duplicates);
    Ok(test.scenario())
}

/// The number of runs of the hunt with this label, in a property test of `runs` runs.
#[pyfunction]
pub(crate) fn property_runs(label: &str, runs: u64) -> u64 {
    seedbed_framework::PropertyTest::runs_of(label, runs)
}

/// Prints a warning once, however many runs have cause for it.
#[pyfunction]
pub(crate) fn warn(warning: String) {
    guests::warn(warning);
}

/// Takes the verdict and the figures from the present run.
#[pyfunction]
pub(crate) fn invalidate(reason: String) {
    run_context::invalidate(reason);
}

/// Adds text to the event log. Returns false if this thread writes none.
#[pyfunction]
pub(crate) fn print_to_log(text: &str) -> bool {
    run_context::print_to_log(text)
}

/// From now on, a step may take any time.
#[pyfunction]
pub(crate) fn wait_for_debugger() {
    supervise::wait_for_debugger();
}
