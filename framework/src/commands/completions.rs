//! `seedbed completions` and `seedbed man`: what shells and `man` want to know of the command.

use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use clap_complete::Shell;

use super::{Done, Verdict, print};
use crate::Cli;
use crate::embedding::Embedding;

/// Print the command completions for a shell.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed completions bash > ~/.local/share/bash-completion/completions/seedbed
  seedbed completions zsh > ~/.zfunc/_seedbed
  seedbed completions fish > ~/.config/fish/completions/seedbed.fish")]
pub(super) struct Completions {
    /// The shell that reads the completions.
    shell: Shell,
}

/// Print the man page, or write all man pages to a folder.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed man | man -l -
  seedbed man --dir ~/.local/share/man/man1")]
pub(super) struct Manual {
    /// Write a page for each subcommand into this folder, which must exist.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl Completions {
    pub(super) fn execute(&self, cli: &Cli) -> Done {
        let mut text = Vec::new();
        let program = PathBuf::from(match Embedding::installed() {
            Some(_) => "seedbed".into(),
            None => std::env::args_os().next().unwrap_or_default(),
        });
        let name = program.file_stem().unwrap_or_default().to_string_lossy();
        clap_complete::generate(self.shell, &mut cli.arguments(), name, &mut text);
        print(&String::from_utf8(text)?)?;
        Ok(Verdict::Holds)
    }
}

impl Manual {
    pub(super) fn execute(&self, cli: &Cli) -> Done {
        match &self.dir {
            Some(dir) => clap_mangen::generate_to(cli.arguments(), dir)
                .with_context(|| format!("cannot write to {}", dir.display()))?,
            None => {
                let mut text = Vec::new();
                clap_mangen::Man::new(cli.arguments()).render(&mut text)?;
                print(&String::from_utf8(text)?)?;
            }
        }
        Ok(Verdict::Holds)
    }
}
