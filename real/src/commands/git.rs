//! Secrets in a folder that Seedbed has not created, and so gives no `.gitignore`.

use std::path::Path;
use std::process::{Command, Stdio};

/// Warns if `git add` would take the token in this folder.
pub fn warn_of_git(folder: &Path) {
    // Other exit codes say that the file is ignored, or lies in no repository.
    const NOT_IGNORED: i32 = 1;
    let mut git = Command::new("git");
    git.args(["check-ignore", "--quiet", "token"]).current_dir(folder).stderr(Stdio::null());
    if git.status().is_ok_and(|status| status.code() == Some(NOT_IGNORED)) {
        super::up::warn(&format!(
            "git does not ignore the secrets in {}: list them in a .gitignore, or let Seedbed create the folder",
            folder.display()
        ));
    }
}
