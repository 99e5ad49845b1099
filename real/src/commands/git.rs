//! Secrets in a folder that Seedbed has not created, and so gives no `.gitignore`.

use std::path::Path;
use std::process::{Command, Stdio};

/// Warns if `git add` would take this secret file.
pub fn warn_of_git(secret: &Path) {
    // Other exit codes say that the file is ignored, or lies in no repository.
    const NOT_IGNORED: i32 = 1;
    let Ok(path) = std::path::absolute(secret) else { return };
    let mut git = Command::new("git");
    git.args(["check-ignore", "--quiet"])
        .arg(&path)
        .current_dir(path.with_file_name(""))
        .stderr(Stdio::null());
    if git.status().is_ok_and(|status| status.code() == Some(NOT_IGNORED)) {
        let shown = secret.display();
        super::up::warn(&format!(
            "git does not ignore the secrets that this command has written, such as {shown}: list them in a .gitignore"
        ));
    }
}
