//! `seedbed share` and `seedbed shares`.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;
use seedbed_core_files::{VIEWS_MAX, check_name};
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{Endpoints, plain, words};
use seedbed_real::commands::status::listed;
use seedbed_real::commands::{Done, Verdict, print};
use serde_json::json;

use super::remote::{Remote, path};
use crate::rest::CHECKSUM;

/// Share a file for a number of views, and print the link.
///
/// The cloud counts views, and cannot stop copies: whoever has seen a picture can keep it.
#[derive(Args, Debug)]
#[command(after_help = "Examples, with the nodes that `seedbed up cloud --detach` starts:
  export SEEDBED_API=http://127.0.0.1:7500 SEEDBED_TOKEN_FILE=.seedbed/cloud/token
  seedbed share photos/beach.png --with shop --views 3 --until 2d
  seedbed share photos/beach.png

Exit codes:
  0  done
  1  there is no such file, or there are too many shares
  2  the request is invalid, or no node can be reached")]
pub struct Share {
    #[command(flatten)]
    endpoints: Endpoints,
    /// A file in the store. If this machine has a file of that name, the command uploads it first.
    file: String,
    /// The name for that upload. The file stays in the store after the share has ended.
    #[arg(long = "as", value_name = "NAME")]
    name: Option<String>,
    /// The user who may view it: a name, the id of a key, or a public encryption key. Default: whoever has the link.
    #[arg(long, value_name = "KEY")]
    with: Option<String>,
    /// The number of views.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=i64::from(VIEWS_MAX)))]
    views: u32,
    /// How long the share lasts.
    #[arg(long, value_name = "TIME", default_value = "7d", value_parser = humantime::parse_duration)]
    until: Duration,
}

/// List the shares from and for you; all, for an administrator.
#[derive(Args, Debug)]
pub struct Shares {
    #[command(flatten)]
    endpoints: Endpoints,
    /// Remove the share with this id first.
    #[arg(long, value_name = "ID")]
    remove: Option<String>,
}

/// Stores a file of this machine, and replaces none. Returns its name, and whether it is new.
fn upload<'a>(remote: &mut Remote, local: &'a str, name: Option<&'a str>) -> Result<(&'a str, bool)> {
    let (name, file) =
        (name.unwrap_or(check_name(local).map_or(super::last_part(local), |()| local)), File::open(local)?);
    let hash = super::checksum(&file)?;
    let stored = remote.find(name).unwrap_or_default().into_iter().find(|stored| stored.name == name);
    let is_new = stored.is_none();
    match stored {
        Some(stored) => {
            ensure!(stored.blake3 == Some(hash), "the store has another {name}: choose a name with --as")
        }
        None => super::upload::send(
            remote,
            (&file, file.metadata()?.len()),
            name,
            &[(CHECKSUM, &hash), ("If-None-Match", "*")],
            &|_| (),
        )?,
    }
    Ok((name, is_new))
}

impl Share {
    pub(crate) fn execute(&self) -> Done {
        let mut remote = Remote::new(&self.endpoints)?;
        let is_local = Path::new(&self.file).is_file();
        ensure!(
            is_local || self.name.is_none(),
            "--as needs a file of this machine, and there is no {}",
            self.file
        );
        let (name, is_new) = if is_local {
            upload(&mut remote, &self.file, self.name.as_deref())?
        } else {
            (&*self.file, false)
        };
        // A second attempt could grant the views twice, so only the node that has just answered gets the request.
        remote.find(name)?;
        let terms = json!({ "with": self.with, "views": self.views, "lifetime_s": self.until.as_secs() });
        let share = remote.0.current().post(&path("storage/shares", name), &terms).inspect_err(|error| {
            if is_new && matches!(error.status, Some(400..500)) {
                let _ = remote.0.change(Method::DELETE, &path("files", name), &[], &[]);
            }
        })?;
        if is_local {
            eprintln!("The store has the file as {}.", plain(name));
        }
        eprintln!(
            "Views: {}, until {}. Whoever has seen the file can keep it.",
            self.views,
            plain(&words(&share["until"]))
        );
        print(&format!("{}{}\n", remote.0.base(), plain(&words(&share["link"])))).map(|()| Verdict::Holds)
    }
}

impl Shares {
    pub(crate) fn execute(&self) -> Done {
        let (Remote(mut nodes), mut all, mut next) = (Remote::new(&self.endpoints)?, Vec::new(), json!("0"));
        if let Some(id) = &self.remove {
            nodes.change(Method::DELETE, &path("shares", id), &[], &[])?;
        }
        while let Some(from) = next.as_str() {
            let page = nodes.get(&format!("/api/v1/shares?from={from}"))?;
            all.extend(page["shares"].as_array().cloned().unwrap_or_default());
            next = page["next"].clone();
        }
        for (field, nobody) in [("owner", "(token)"), ("with", "(link)")] {
            all.iter_mut()
                .filter_map(|share| share.get_mut(field).filter(|name| name.is_null()))
                .for_each(|name| *name = nobody.into());
        }
        print(&listed(&all.into(), &["id", "owner", "with", "views", "views_left", "until", "file", "state"]))
            .map(|()| Verdict::Holds)
    }
}
