//! `seedbed new --servers`: a folder with a server, its client and their scenario.

use std::path::Path;

use anyhow::ensure;

use super::python::Names;
use crate::commands::{Done, Verdict, print, program};

pub(super) fn write(name: &str) -> Done {
    ensure!(
        cfg!(all(target_os = "linux", target_arch = "x86_64")),
        "unmodified servers need Linux on x86-64, so nothing was written"
    );
    let scenario = format!("{}.toml", Names::of(name)?.module);
    let files = [
        ("server.py", include_str!("../../../template/servers/server.py")),
        ("client.py", include_str!("../../../template/servers/client.py")),
        (scenario.as_str(), include_str!("../../../template/servers/scenario.toml")),
    ];
    super::write_project(name, &files.map(|(file, text)| (Path::new(name).join(file), text)))?;
    let program = program();
    print(&format!(
        "wrote server.py, client.py and {scenario} in {name}. Next:\n  cd {name}\n  {program} run {scenario}\n  {program} hunt {scenario} --first\n"
    ))?;
    Ok(Verdict::Holds)
}
