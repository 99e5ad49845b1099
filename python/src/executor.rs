//! Both ends of an executor. The package `seedbed._executors` has all that lies between them.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;

use pyo3::exceptions::PyChildProcessError;
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use seedbed_runner::batch::workers::executor::{Executor, Reply, Shipment};
use seedbed_runner::batch::workers::process;

/// The executor of the present command, if it has one.
pub(crate) fn find(dask: Option<&str>, jobs: Option<u16>) -> Result<Option<Box<dyn Executor>>, String> {
    in_python(|py| {
        let link = py.import("seedbed._executors")?.call_method1("find", (dask, jobs))?;
        if link.is_none() {
            return Ok(None);
        }
        Ok(Some(Box::new(Link(link.unbind())) as Box<dyn Executor>))
    })
}

/// An exception has the words for the user.
fn in_python<T>(act: impl FnOnce(Python<'_>) -> PyResult<T>) -> Result<T, String> {
    Python::attach(|py| act(py).map_err(|error| error.value(py).to_string()))
}

/// A `seedbed._executors.link.Link`.
struct Link(Py<PyAny>);

/// The attributes of a `seedbed._executors.messages.Reply`.
#[derive(FromPyObject)]
struct SentReply {
    place: usize,
    answer: PyBackedBytes,
    ending: Option<String>,
}

impl Executor for Link {
    fn begin(&self, shipment: &Shipment<'_>) -> Result<(), String> {
        let arguments = (shipment.greeting.as_slice(), shipment.files, shipment.guest_folder);
        in_python(|py| self.0.call_method1(py, "begin", arguments).map(drop))
    }

    fn submit(&self, orders: Vec<Vec<u8>>) -> Result<(), String> {
        in_python(|py| self.0.call_method1(py, "submit", (orders,)).map(drop))
    }

    fn receive(&self) -> Result<Vec<Reply>, String> {
        in_python(|py| {
            let sent: Vec<SentReply> = self.0.bind(py).call_method0("receive")?.extract()?;
            let reply = |SentReply { place, answer, ending }| {
                Reply::new(place, ending.map_or_else(|| Ok(answer.to_vec()), Err))
            };
            Ok(sent.into_iter().map(reply).collect())
        })
    }
}

/// The process in which a task of an executor does its runs. Its methods raise `ChildProcessError`.
#[pyclass(module = "seedbed._native")]
pub(crate) struct WorkerProcess(process::WorkerProcess);

#[pymethods]
impl WorkerProcess {
    #[new]
    fn new(
        program: OsString,
        arguments: Vec<OsString>,
        variables: Vec<(OsString, OsString)>,
    ) -> PyResult<Self> {
        let mut command = Command::new(program);
        command.args(arguments).envs(variables);
        process::WorkerProcess::start(command).map(Self).map_err(PyChildProcessError::new_err)
    }

    fn greet(&mut self, py: Python<'_>, greeting: &[u8]) -> PyResult<()> {
        py.detach(|| self.0.greet(greeting)).map_err(PyChildProcessError::new_err)
    }

    fn ask(&mut self, py: Python<'_>, order: &[u8]) -> PyResult<Vec<u8>> {
        py.detach(|| self.0.ask(order)).map_err(PyChildProcessError::new_err)
    }

    fn is_usable(&self) -> bool {
        self.0.is_usable()
    }
}

/// Identifies the build of a library, wherever it is copied.
#[pyfunction]
pub(crate) fn build_of(file: PathBuf) -> PyResult<String> {
    Ok(seedbed_framework::embedding::build_of(&file)?)
}
