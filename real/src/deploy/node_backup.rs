//! The files beside the data in the backup of a single node, and how a restore fits them to its new folder.

use std::fs;
use std::io;
use std::path::Path;

use seedbed_runner::common::shell::quoted;
use seedbed_runner::format::Document;

use super::backup::{BackupError, copy, copy_required, failed, write};
use super::certificates::{AUTHORITY_KEY, CA_FILE, CERTIFICATE, CERTIFICATE_KEY};
use super::home::{CLUSTER_KEY, NODE_FILE};
use super::private_files::replace;
use super::returning::Doubt;
use super::{CREDENTIALS_SUFFIX, NodeFile, NodePlan};

const TOKEN: &str = "token";
const AUTHORITY: &str = "authority";
const ENVIRONMENT: &str = "env";
/// What the commands of a cloud may have written into the folder of a node, beside the files that `NODE.toml` names.
const CLOUD_FILES: [&str; 9] = [
    "secret",
    CLUSTER_KEY,
    AUTHORITY,
    AUTHORITY_KEY,
    CA_FILE,
    ENVIRONMENT,
    "founded",
    "seeks-vote",
    "invitation",
];
/// The certificate of the API and its key, if Seedbed has signed it.
const SIGNED_CERTIFICATE: [&str; 2] = [CERTIFICATE, CERTIFICATE_KEY];
/// The copies of any other certificate and its key.
const OWN_CERTIFICATE: [&str; 2] = ["own-cert.pem", "own-cert.key"];
const HEAD: &str = "# Written by `seedbed backup`: its paths name the files of the backup.\n";

/// Copies the files of the node, and writes its `NODE.toml` so that it names the copies. Returns the secrets among them.
pub(super) fn gather(plan: &NodePlan, to: &Path) -> Result<Vec<String>, BackupError> {
    let mut file = plan.file.clone();
    let mut secrets = Vec::new();
    file.key = "key".into();
    file.data = "data".into();
    if plan.is_cloud() {
        for name in CLOUD_FILES {
            copy(&plan.path(name), &to.join(name))?;
        }
    }
    if let Some(token) = &plan.file.api.token {
        copy_required(&plan.path(token), &to.join(TOKEN))?;
        copy_credentials(&plan.path(token), to)?;
        file.api.token = Some(TOKEN.into());
        secrets.push("the API token".into());
    }
    if let (Some(cert), Some(key)) = (&plan.file.api.cert, &plan.file.api.key) {
        let names = [cert.as_str(), key.as_str()];
        let mut copies = SIGNED_CERTIFICATE;
        if names != SIGNED_CERTIFICATE {
            // Another program may renew these files, so a restored node uses them if they still exist.
            file.api = file.api.with_certificate_in(&plan.home);
            copies = OWN_CERTIFICATE;
        } else if !plan.is_cloud() {
            copy(&plan.path(CA_FILE), &to.join(CA_FILE))?;
        }
        for (name, copy) in names.into_iter().zip(copies) {
            copy_required(&plan.path(name), &to.join(copy))?;
        }
        secrets.push("the key of the API's certificate".into());
    }
    if to.join(AUTHORITY).exists() || to.join(AUTHORITY_KEY).exists() {
        secrets.push("the key of the certificate authority".into());
    }
    write(&to.join(NODE_FILE), format!("{HEAD}{}", file.document()).as_bytes())?;
    Ok(secrets)
}

/// Copies the record of a cloud's credentials. It must not be older than the token, the secret and the authority, so it comes last.
pub(super) fn copy_credentials(token: &Path, to: &Path) -> Result<(), BackupError> {
    let mut from = token.as_os_str().to_owned();
    from.push(CREDENTIALS_SUFFIX);
    copy(Path::new(&from), &to.join(format!("{TOKEN}{CREDENTIALS_SUFFIX}"))).map(drop)
}

fn read(folder: &Path) -> Result<NodeFile, BackupError> {
    Ok(Document::load(&folder.join(NODE_FILE))?.read()?)
}

/// Prepares the node in `stage`, which came from the folder `original`, to run in the absolute path `folder`.
pub(super) fn fit(stage: &Path, original: &Path, folder: &Path) -> Result<(), BackupError> {
    let mut file = read(stage)?;
    let is_same_node = fs::read(original.join("key")).ok() == fs::read(stage.join("key")).ok();
    if is_same_node && super::running::locked_store(&original.join("data")).is_some() {
        return Err(BackupError::Lives(original.to_owned()));
    }
    for (nth, name) in file.api.cert.iter_mut().chain(&mut file.api.key).enumerate() {
        let path = Path::new(&name.value);
        if path.is_relative() {
            continue;
        }
        if stage.join(OWN_CERTIFICATE[nth]).exists() {
            if !path.exists() || path.starts_with(original) {
                name.value = OWN_CERTIFICATE[nth].into();
            }
        } else if !path.exists() && path == original.join(SIGNED_CERTIFICATE[nth]) {
            // Earlier versions left the certificate out. `missing_certificate` says how to get a new one.
            name.value = SIGNED_CERTIFICATE[nth].into();
        }
    }
    replace(&stage.join(NODE_FILE), format!("{HEAD}{}", file.document()).as_bytes())?;
    if !file.service.is_empty() {
        Doubt::Unconfirmed.mark(&stage.join("data"))?;
        // The nodes of `seedbed up` have neither a name nor that file.
        if file.name.is_some() {
            write_environment(&file, stage, folder)?;
        }
    }
    Ok(())
}

/// The variables for commands hold absolute paths, so they change with the folder.
fn write_environment(file: &NodeFile, stage: &Path, folder: &Path) -> Result<(), BackupError> {
    let Some(api) = &file.api.listen else { return Ok(()) };
    let mut text = format!("export SEEDBED_API={}\n", quoted(&format!("{}://{api}", file.api.scheme())));
    let is_signed = file.api.cert.as_ref().is_some_and(|cert| cert.value == SIGNED_CERTIFICATE[0]);
    let authority = is_signed.then_some(("SEEDBED_CA_FILE", CA_FILE));
    for (variable, name) in [("SEEDBED_TOKEN_FILE", TOKEN)].into_iter().chain(authority) {
        if stage.join(name).exists() {
            let path = folder.join(name);
            let shown =
                path.to_str().ok_or_else(|| failed(folder)(io::Error::other("the path is not UTF-8")))?;
            text += &format!("export {variable}={}\n", quoted(shown));
        }
    }
    Ok(replace(&stage.join(ENVIRONMENT), text.as_bytes())?)
}

/// What the operator must do before the restored node in this folder can start, if anything.
pub(crate) fn remaining_step(folder: &Path) -> Option<String> {
    missing_certificate(&read(folder).ok()?, folder)
}

/// Says how to replace a file of the API's certificate, if one is missing.
pub(super) fn missing_certificate(file: &NodeFile, folder: &Path) -> Option<String> {
    let name = file
        .api
        .cert
        .iter()
        .chain(&file.api.key)
        .find(|name| matches!(folder.join(&name.value).try_exists(), Ok(false)))?;
    let missing = folder.join(&name.value);
    if file.service.is_empty() || !SIGNED_CERTIFICATE.contains(&name.as_str()) {
        return Some(format!(
            "{} is missing: put it back, or change `cert` and `key` in {NODE_FILE}",
            missing.display()
        ));
    }
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    Some(format!(
        "{} is missing. For a new certificate, copy the files `{AUTHORITY}` and, if it exists, `{TOKEN}{CREDENTIALS_SUFFIX}` from \
         another machine of the cloud into this node's folder, and run `seedbed cloud address --dir {}`. Without another \
         machine, give that command your own certificate with --cert and --key",
        missing.display(),
        quoted(&folder.to_string_lossy())
    ))
}
