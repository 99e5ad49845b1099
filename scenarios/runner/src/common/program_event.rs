//! The notices of servers at which a hunt aims its crashes.

/// The notice of a program that starts. No role can have this name.
pub const STARTED: &str = "Start";
/// The notice of a program that has ended.
pub const EXITED: &str = "Exit";
/// The notice of a program that stands between two calls that change files. Its number is the same for like places.
pub const BETWEEN_CHANGES: &str = "BetweenChanges";

/// What one of these notices says.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum ProgramEvent {
    /// A program starts.
    Started,
    /// It has ended.
    Exited,
    /// It stands between two calls that change files. The number is the same for like places.
    BetweenChanges(u64),
}
