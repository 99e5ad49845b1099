//! Why a computation has no answer.

/// Why a computation has no answer. What it quotes of a module is cut to [`ComputeError::QUOTE_MAX`]
/// characters.
#[derive(Clone, Debug, Eq, Hash, PartialEq, thiserror::Error)]
pub enum ComputeError {
    /// The call itself is not within bounds.
    #[error("the call is invalid: {0}")]
    Call(&'static str),
    /// It took longer than its limit.
    #[error("the task exceeded its time limit")]
    OutOfTime,
    /// It wanted more memory than its limit, or than this machine has.
    #[error("the task exceeded its memory limit")]
    OutOfMemory,
    /// It burnt all its fuel.
    #[error("the task exceeded its limit of instructions (`fuel`)")]
    OutOfFuel,
    /// Its answer is longer than its limit.
    #[error("the answer of {0} bytes exceeds the `output` limit")]
    AnswerTooLong(u64),
    /// The service cannot read its argument.
    #[error("the argument is invalid: {0}")]
    Argument(&'static str),
    /// The module is not here.
    #[error("the module is not stored at this node")]
    NoModule,
    /// The module is none, or not one that is run here.
    #[error("the module is invalid: {0}")]
    Invalid(String),
    /// The module wants something of its host.
    #[error("the module imports {0}, but modules must have no imports")]
    Imports(String),
    /// The module lacks an export, or has something else under its name.
    #[error("the module does not export {0}")]
    NoExport(&'static str),
    /// The module says that something is where it has no memory.
    #[error("the module returned an address outside its memory")]
    OutOfBounds,
    /// The module did what it must not do, or said itself that it cannot continue.
    #[error("the module trapped: {0}")]
    Trapped(String),
}

impl ComputeError {
    /// Maximum number of characters that are quoted of what a module brings.
    pub const QUOTE_MAX: usize = 200;

    /// The beginning of what a module brings.
    pub(super) fn quote(text: impl std::fmt::Display) -> String {
        text.to_string().chars().take(Self::QUOTE_MAX).collect()
    }
}
