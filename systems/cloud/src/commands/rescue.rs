//! `seedbed cloud rescue`.

use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use seedbed_real::commands::{Done, print, program};
use seedbed_runner::common::shell::quoted;
use seedbed_runner::registry::Registry;

use super::backup::save;
use crate::rescue::Inputs;

/// Make a backup of the whole cloud from the folders of stopped machines, without changing them.
#[derive(Args, Debug)]
#[command(after_help = "Example, with the last intact disk and the copy of another one:
  seedbed cloud rescue seedbed-cloud /mnt/beta/seedbed-cloud rescued.tar --with-cluster-key
  seedbed cloud restore rescued.tar --name alpha --host 192.0.2.1 --dir restored

Exit codes:
  0  the backup is made, and nothing is known to be missing
  1  the backup is made, and lacks what the output names
  2  no backup is made")]
pub(super) struct Rescue {
    /// The folder of a stopped node, or one of `seedbed up`. Name all that are left, also old and damaged ones.
    #[arg(required = true, value_name = "FOLDER")]
    folders: Vec<PathBuf>,
    /// The new file, or `-` for standard output.
    file: PathBuf,
    /// Put the cluster key into the backup. Whoever has the backup can then read all files, and act as any user.
    #[arg(long)]
    with_cluster_key: bool,
}

impl Rescue {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let is_piped = self.file == Path::new("-");
        let inputs = &Inputs::open(&self.folders, registry)?;
        if !is_piped {
            self.check_output(inputs)?;
        }
        let mut lacks_cluster_key = false;
        // The backup passes the same check as one that a node sends.
        let verdict = std::thread::scope(|scope| {
            save(&self.file, registry, || {
                let plan = inputs.plan(self.with_cluster_key, registry)?;
                lacks_cluster_key = plan.lacks_cluster_key();
                let (reader, writer) = io::pipe()?;
                // Only a closed pipe lets this fail, and then the reader has an error of its own.
                scope.spawn(move || drop(plan.write(inputs, BufWriter::new(writer))));
                Ok(reader)
            })
        })?;
        let advice = self.advice(lacks_cluster_key);
        if is_piped {
            eprint!("{advice}");
        } else {
            print(&advice)?;
        }
        Ok(verdict)
    }

    fn check_output(&self, inputs: &Inputs) -> Result<()> {
        let shown = self.file.display();
        ensure!(!self.file.is_dir(), "{shown} is a folder: the last argument is the name of the new backup");
        let folder = std::path::absolute(&self.file)?.with_file_name(".").canonicalize();
        let folder = folder.with_context(|| format!("cannot create {shown}"))?;
        for input in self.folders.iter().map(PathBuf::as_path).chain(inputs.places()) {
            ensure!(
                !input.canonicalize().is_ok_and(|input| folder.starts_with(input)),
                "{shown} is inside {}, which a rescue must not change: choose a place outside of it",
                input.display()
            );
        }
        Ok(())
    }

    fn advice(&self, lacks_cluster_key: bool) -> String {
        let mut text = format!(
            "warning: once this backup is restored, the old machines must stay off. The restored cloud has a new identity and \
             never merges with them, so writes that they accept would be lost.\n\
             Next step: {} cloud restore {} --name NAME --host HOST --dir NEW_FOLDER",
            program(),
            quoted(&self.file.to_string_lossy())
        );
        if lacks_cluster_key {
            text += " --cluster-key FILE\nIf you have no copy of the cluster key, repeat the rescue with --with-cluster-key.";
        }
        text + "\n"
    }
}
