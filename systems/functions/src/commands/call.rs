//! `seedbed call`: a function from standard input to standard output.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, ensure};
use clap::Args;
use seedbed_core_functions::BYTES_MAX;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{Client, Endpoint};
use seedbed_real::commands::{Done, Verdict};
use seedbed_transport::http::rest::escaped;

use crate::rest::{pictures, sealed};

/// Run a function on standard input, and print its output.
#[derive(Args, Debug)]
#[command(after_help = "Examples, with the nodes that `seedbed up cloud --detach` starts:
  export SEEDBED_API=http://127.0.0.1:7500 SEEDBED_TOKEN_FILE=.seedbed/cloud/token
  echo hello | seedbed call backwards
  seedbed call hide --to shop --cover beach.png < plan.jpg > postcard.png
  seedbed call reveal --key shop.private < postcard.png > copy.jpg

Exit codes:
  0  done
  1  the function is unknown or has failed, or the nodes are busy
  2  the request or the key is wrong, or no node can be reached")]
pub struct Call {
    #[command(flatten)]
    endpoint: Endpoint,
    /// The function.
    name: String,
    /// Its parameters.
    #[arg(value_name = "KEY=VALUE", value_parser = |text: &str| text.split_once('=').map(|(key, value)| pair(key, value)).ok_or("expected KEY=VALUE"))]
    parameters: Vec<String>,
    /// For `hide`: a receiver, as the name of a user or a public encryption key. Repeat it for more.
    #[arg(long, value_name = "USER")]
    to: Vec<String>,
    /// For `hide`: the PNG to hide the input in. Default: a gradient that is large enough.
    #[arg(long, value_name = "FILE")]
    cover: Option<PathBuf>,
    /// For `reveal`: the private encryption key. It stays on this machine.
    #[arg(long, value_name = "FILE", required_if_eq("name", "reveal"))]
    key: Option<PathBuf>,
}

fn pair(key: &str, value: &str) -> String {
    format!("{}={}", escaped(key), escaped(value))
}

/// Reads a file or standard input, of at most `most` bytes.
pub(super) fn read(path: Option<&Path>, most: usize) -> Result<Vec<u8>> {
    let (mut bytes, name) = (Vec::new(), path.unwrap_or("the input".as_ref()).display());
    let mut take = |source: &mut dyn Read| source.take(most as u64 + 1).read_to_end(&mut bytes);
    match path {
        Some(path) => File::open(path).and_then(|mut file| take(&mut file)),
        None => take(&mut io::stdin()),
    }
    .with_context(|| format!("cannot read {name}"))?;
    ensure!(bytes.len() <= most, "{name} has more than the limit of {most} bytes");
    Ok(bytes)
}

fn public_key(client: &Client, receiver: &str) -> Result<String> {
    if receiver.ends_with('=') {
        return Ok(receiver.into());
    }
    let user = client.get(&format!("/api/v1/users/{}/encryption-key", escaped(receiver)))?;
    user["encryption_key"]
        .as_str()
        .map(Into::into)
        .with_context(|| format!("{receiver} must run `seedbed user encryption-key` first"))
}

impl Call {
    pub(crate) fn execute(&self) -> Done {
        let has_receiver = !self.to.is_empty() || self.parameters.iter().any(|pair| pair.starts_with("to="));
        ensure!(self.name != "hide" || has_receiver, "`hide` needs a receiver: add --to USER");
        ensure!(
            self.name == "hide" || self.to.is_empty() && self.cover.is_none(),
            "--to and --cover are for `hide`"
        );
        ensure!(self.name == "reveal" || self.key.is_none(), "--key is for `reveal`");
        let (client, mut parameters, mut input) =
            (self.endpoint.client()?, self.parameters.clone(), Vec::new());
        let key =
            self.key.as_deref().map(seedbed_system_users::commands::secrets::private_key).transpose()?;
        for receiver in &self.to {
            parameters.push(pair("to", &public_key(&client, receiver)?));
        }
        if let Some(cover) = &self.cover {
            input = read(Some(cover), BYTES_MAX)?;
            let capacity = pictures::capacity(&input, self.to.len().max(1)).map_err(Error::msg)?;
            eprintln!("{} has a capacity of {capacity} bytes", cover.display());
            parameters.push(format!("cover={}", input.len()));
        }
        input.extend(read(None, BYTES_MAX - input.len())?);
        let path = format!("{}?{}", crate::commands::function::path(&self.name), parameters.join("&"));
        let mut output = match client.asked(Method::POST, &path, &[], &input) {
            Err(error) if error.status == Some(422) => {
                seedbed_real::commands::tell(&Error::msg(seedbed_real::commands::client::plain(
                    &error.to_string(),
                )));
                return Ok(Verdict::Violated);
            }
            answer => client.read(&mut answer?, BYTES_MAX as u64)?,
        };
        if let Some(key) = key {
            output = sealed::open(&output, key).map_err(Error::msg)?;
        }
        io::stdout().write_all(&output).and_then(|()| io::stdout().flush())?;
        Ok(Verdict::Holds)
    }
}
