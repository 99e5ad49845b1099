//! Passes on what the user's code depends on. All paths are texts, because results list them as JSON.

use std::path::{Path, PathBuf};

use pyo3::exceptions::{PyOSError, PyValueError};
use pyo3::prelude::*;
use seedbed_runner::batch::workers::data_file::{self, DataFile, module_of_data_file};
use seedbed_runner::batch::workers::observation::{Observation, SideEffect};
use seedbed_runner::experiment::result_folders::is_result_folder;

/// Makes a file part of the experiment. `content` is where this machine has it.
#[pyfunction]
#[pyo3(signature = (name, is_from_working_folder, path, content, module = None))]
pub(crate) fn note_data_file(
    name: &str,
    is_from_working_folder: bool,
    path: &str,
    content: PathBuf,
    module: Option<String>,
) -> PyResult<()> {
    Ok(data_file::note_data_file(Path::new(name), is_from_working_folder, path.into(), &content, module)?)
}

/// Notes a question of the code. A worker of an executor `is_remote`, and leaves the answer to the command's machine.
#[pyfunction]
pub(crate) fn note_observation(
    question: &str,
    name: &str,
    is_from_working_folder: bool,
    path: &str,
    is_direct: bool,
    is_remote: bool,
) -> PyResult<()> {
    let question =
        serde_json::from_value(question.into()).map_err(|error| PyValueError::new_err(error.to_string()))?;
    let observation = Observation {
        question,
        name: name.into(),
        is_from_working_folder,
        path: path.into(),
        is_direct,
        answer: None,
    };
    if is_remote { observation } else { observation.with_first_import_answer() }.note();
    Ok(())
}

/// Keeps the present run from being reused.
#[pyfunction]
pub(crate) fn note_side_effect(action: String, has_unobserved_input: bool) {
    SideEffect { action, has_unobserved_input }.note();
}

/// The fields of a [`DataFile`], which Python gets as a tuple.
#[derive(IntoPyObject)]
pub(crate) struct KeptFile(PathBuf, bool, PathBuf, Option<PathBuf>, Option<String>);

/// The data files of the scenario in this folder. `None` unless that is a copy among results.
#[pyfunction]
pub(crate) fn kept_data_files(folder: PathBuf) -> PyResult<Option<Vec<KeptFile>>> {
    let files = DataFile::kept_in(&folder).map_err(PyOSError::new_err)?.into_iter().map(|it| {
        let module = module_of_data_file(&it);
        KeptFile(it.name, it.is_from_working_folder, it.path, it.copy, module)
    });
    Ok(is_result_folder(&folder).then(|| files.collect()))
}
