//! The one reader of backups. It turns the entries into the records and blobs of a first machine, and gives them to a [`Sink`].
//!
//! All that can be wrong with a backup is found here. `restore` has a sink that writes, and `verify` one that discards, so they accept
//! the same backups.

use std::io::Read;

use anyhow::{Context, Result, anyhow, bail, ensure};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Blob, Tag};
use seedbed_core_documents::replica;
use seedbed_core_elections::raft::Position;
use seedbed_core_files::{self as files, cipher};
use seedbed_core_log::Record;
use seedbed_runner::registry::Registry;
use seedbed_system_log::hook::PageLoader;
use seedbed_transport::store::log::{Image, Options};

use super::archive::{self, Entry};
use super::checking::{FileCheck, FileReport};
use super::settings::{ClusterKeys, Settings, defaults, unknown_protocol};
use super::without_key::{EmptyCatalogue, Substitute, without_user_keys};
use super::{
    About, CHUNKS, CLUSTER_KEY, FIRST, LOST_AUTHORITY, MODULES, PAGES, Part, SETTINGS, STORE, TOKEN,
    TokenOrigin, WARNING, WITH_CHUNKERS,
};
use crate::files::{AUDIT, AUTHORITY, DOCUMENTS, SCHEDULER};
use crate::logs::{ReplicatedLog, log_of};
use crate::node::audit::is_file_name;

/// The longest name of a file of the audit log, in bytes.
const FILE_NAME_MAX: usize = 128;
/// The protocol whose state may be large, and whose pages can be checked one by one.
const KV: &str = "kv";

/// Takes the data of a first machine. It fails only if its disk does.
pub(crate) trait Sink {
    fn record(&mut self, service: &str, tag: Tag, record: &[u8]) -> Result<()>;
    fn module(&mut self, service: &str, module: &Blob) -> Result<()>;
    fn chunk(&mut self, service: &str, chunk: &Blob) -> Result<()>;
    /// Keeps earlier releases away from the data of the files, and from their node.
    fn require_chunkers(&mut self, files: &Part) -> Result<()>;
    fn audit(&mut self, file: &str, bytes: &[u8]) -> Result<()>;
}

/// Why a backup is read.
pub(crate) enum Purpose<'a> {
    /// It is being made. It is worth keeping even if only another program can restore it.
    Save,
    Verify,
    /// With a substitute for its settings, a backup whose cluster key is missing is restored without all that is encrypted.
    Restore(&'a mut dyn Sink, Option<Box<Substitute>>),
}

impl Purpose<'_> {
    /// Writes to the sink of a restore, and discards otherwise.
    fn emit(&mut self, write: impl FnOnce(&mut dyn Sink) -> Result<()>) -> Result<()> {
        match self {
            Self::Restore(sink, _) => write(*sink),
            Self::Save | Self::Verify => Ok(()),
        }
    }

    fn record(&mut self, service: &str, tag: Tag, record: &[u8]) -> Result<()> {
        ensure!(record.len() <= Options::default().record_max, "a record of `{service}` is too long");
        self.emit(|sink| sink.record(service, tag, record))
    }
}

/// What a whole backup holds.
pub(crate) struct Findings {
    pub(crate) about: About,
    pub(crate) files: FileReport,
    /// None without the cluster key, unless a substitute has taken their place.
    pub(crate) settings: Option<Settings>,
    /// Some if a restore has left out all that is encrypted.
    pub(crate) left_out: Option<LeftOut>,
    /// What does not make the backup less whole, but an operator must know before a restore.
    pub(crate) cautions: Vec<String>,
}

/// What a restore without the cluster key has counted of the things that it leaves out.
#[derive(Default)]
pub(crate) struct LeftOut {
    pub(crate) files: u64,
}

/// Reads a backup to its end. With a cluster key, from the caller or from the backup, it also decrypts all content.
pub(crate) fn read(
    from: &mut dyn Read,
    cluster_key: Option<String>,
    registry: &Registry,
    purpose: Purpose<'_>,
) -> Result<Findings> {
    let mut reader = Reader {
        registry,
        purpose,
        keys: ClusterKeys { of_operator: cluster_key, in_backup: None },
        has_settings: false,
        accepts_settings: false,
        has_token: false,
        settings: None,
        left_out: None,
        current: None,
        services: OrderedSet::new(),
        files: None,
        warnings: Vec::new(),
        cautions: Vec::new(),
    };
    let about = archive::read(from, |about, entry| reader.add(about, entry))?;
    reader.finish(about)
}

struct Reader<'a, 'sink> {
    registry: &'a Registry,
    purpose: Purpose<'sink>,
    keys: ClusterKeys,
    has_settings: bool,
    /// Whether the settings are decrypted, and a node of this program would start with them.
    accepts_settings: bool,
    has_token: bool,
    settings: Option<Settings>,
    left_out: Option<LeftOut>,
    /// The entries of a service follow each other, so only one of them is in memory at a time.
    current: Option<Service>,
    /// The services that have begun.
    services: OrderedSet<String>,
    /// It is here once the pages of the catalogue have ended.
    files: Option<Box<FileCheck>>,
    warnings: Vec<String>,
    cautions: Vec<String>,
}

struct Service {
    part: Part,
    state: State,
}

/// What the entries of a service have brought so far.
enum State {
    Documents(Image),
    Catalogue(NewLog, Box<FileCheck>),
    EmptyCatalogue(NewLog, Box<EmptyCatalogue>),
    Log(NewLog, PageLoader),
    /// This program cannot check it. A restore never has this state.
    Unchecked,
}

/// The log of a restored service, which is one checkpoint.
struct NewLog {
    service: String,
    hook: &'static ReplicatedLog,
    at: Position,
    pages: u32,
}

impl NewLog {
    fn write(&self, (tag, record): (Tag, Record<()>), purpose: &mut Purpose<'_>) -> Result<()> {
        let encoded = self.hook.encode(tag, record)?;
        purpose.record(&self.service, encoded.tag, &encoded.bytes)
    }

    fn check_number(&self, number: &str) -> Result<()> {
        ensure!(number.parse() == Ok(self.pages), "it lacks page {} of `{}`", self.pages, self.service);
        Ok(())
    }

    fn add_page(&mut self, page: Option<Bytes>, purpose: &mut Purpose<'_>) -> Result<()> {
        let page = page.with_context(|| unreadable(&self.service))?;
        self.pages += 1;
        self.write(Record::founding_page(page), purpose)
    }

    fn end(self, purpose: &mut Purpose<'_>) -> Result<()> {
        self.write(Record::founding_end(self.at, self.pages, FIRST), purpose)
    }
}

fn unreadable(service: &str) -> String {
    format!("the state of `{service}` is damaged, or a later version has written it")
}

impl Reader<'_, '_> {
    fn add(&mut self, about: &About, mut entry: Entry<'_>) -> Result<()> {
        let comes_first = matches!(entry.kind, CLUSTER_KEY | SETTINGS);
        ensure!(comes_first != self.has_settings, "its settings are missing or out of place");
        let bytes = entry.whole()?;
        if matches!(entry.kind, PAGES | STORE) {
            return self.add_to_service(about, entry.name, bytes);
        }
        self.end_service()?;
        self.has_token |= entry.kind == TOKEN;
        match entry.kind {
            AUTHORITY | TOKEN | CHUNKS | WITH_CHUNKERS if self.left_out.is_some() => {}
            CLUSTER_KEY => {
                self.keys.in_backup = Some(String::from_utf8(bytes).context("its cluster key is damaged")?)
            }
            SETTINGS => self.add_settings(about, bytes)?,
            AUTHORITY => {
                if let Some(settings) = &mut self.settings
                    && !settings.add_authority(&String::from_utf8_lossy(&bytes))
                {
                    self.cautions.push(LOST_AUTHORITY.into());
                }
            }
            TOKEN => {
                if let Some(settings) = &mut self.settings {
                    settings.token = self.keys.decrypt(about, bytes)?;
                }
            }
            AUDIT => {
                ensure!(
                    is_file_name(entry.name) && entry.name.len() <= FILE_NAME_MAX,
                    "a file of its audit log has an invalid name"
                );
                self.purpose.emit(|sink| sink.audit(entry.name, &bytes))?;
            }
            MODULES => {
                let module = Blob::from_bytes(bytes.into());
                ensure!(HEXLOWER.encode(&module.id().0) == entry.name, "a module of its tasks is damaged");
                // A rescue may have found the modules, but not the tasks.
                if let Some(tasks) = about.service_with(SCHEDULER) {
                    self.purpose.emit(|sink| sink.module(tasks, &module))?;
                }
            }
            CHUNKS => {
                ensure!(
                    (1..=files::CHUNK + cipher::OVERHEAD).contains(&bytes.len()),
                    "a chunk has an invalid length"
                );
                let chunk = Blob::from_bytes(bytes.into());
                let (check, service) = self
                    .files
                    .as_mut()
                    .zip(about.service_with(files::NAME))
                    .context("it lacks its catalogue")?;
                check.add_chunk(&chunk);
                self.purpose.emit(|sink| sink.chunk(service, &chunk))?;
            }
            WITH_CHUNKERS => {
                let part = about.services.iter().find(|part| part.protocol == files::NAME);
                let part = part.context("it lacks its catalogue")?;
                self.purpose.emit(|sink| sink.require_chunkers(part))?;
            }
            WARNING => self.warnings.push(String::from_utf8_lossy(&bytes).into()),
            kind => bail!("it has the unknown entry `{}`", kind.escape_debug()),
        }
        Ok(())
    }

    /// Reports why this program cannot restore the backup, although another one may.
    fn cannot_restore(&mut self, error: anyhow::Error) -> Result<()> {
        let Purpose::Save = self.purpose else { return Err(error) };
        self.cautions.push(format!("this program cannot verify or restore the backup: {error:#}"));
        Ok(())
    }

    /// A wrong key or a wrong program shows here, and not after hours.
    fn add_settings(&mut self, about: &About, entry: Vec<u8>) -> Result<()> {
        self.has_settings = true;
        let Some(text) = self.keys.decrypt(about, entry)? else { return self.do_without_key(about) };
        let checked = Settings::parse(&text, &self.keys)
            .and_then(|settings| self.settings.insert(settings).fit_to_program(about, self.registry))
            .map(|caution| self.cautions.extend(caution));
        self.accepts_settings = checked.is_ok();
        checked.or_else(|error| self.cannot_restore(error.context("no node would start with its settings")))
    }

    fn do_without_key(&mut self, about: &About) -> Result<()> {
        let Purpose::Restore(_, substitute) = &mut self.purpose else { return Ok(()) };
        let substitute = substitute.take().context(
            "it does not hold the cluster key: name its file with --cluster-key. If that key is lost, --skip-encrypted restores all \
             but the files, the settings and the credentials",
        )?;
        let settings = Settings::substitute(substitute.fit_to_backup(about, self.registry)?, about, self.registry).context(
            "its settings are encrypted, and no node would start with those that replace them: name the cloud's cluster file with \
             --from, or use --set",
        )?;
        self.settings = Some(settings);
        self.accepts_settings = true;
        self.left_out = Some(LeftOut::default());
        Ok(())
    }

    /// `path` begins with the name of the service.
    fn add_to_service(&mut self, about: &About, path: &str, bytes: Vec<u8>) -> Result<()> {
        let (name, rest) = path.split_once('/').unwrap_or((path, ""));
        let mut service = match self.current.take_if(|current| current.part.name == name) {
            Some(service) => service,
            None => {
                self.end_service()?;
                let part = about.services.iter().find(|part| part.name == name);
                let part = part.context("it has content of a service that it does not list")?;
                ensure!(self.services.insert(name.into()), "it has the service `{name}` twice");
                Service { part: part.clone(), state: self.begin_service(about, part)? }
            }
        };
        match &mut service.state {
            State::Documents(image) => image.insert(rest.into(), bytes),
            State::Catalogue(log, check) => {
                log.check_number(rest)?;
                log.add_page(check.add_page(&bytes), &mut self.purpose)?;
            }
            State::EmptyCatalogue(log, catalogue) => {
                log.check_number(rest)?;
                log.add_page(catalogue.add_page(&bytes), &mut self.purpose)?;
            }
            State::Log(log, load) => {
                log.check_number(rest)?;
                let mut page = load(&bytes).then(|| bytes.into());
                if self.left_out.is_some() {
                    page = page.and_then(|page| without_user_keys(&service.part.protocol, page));
                }
                log.add_page(page, &mut self.purpose)?;
                if service.part.protocol == KV {
                    // That frees the values.
                    *load = self.page_loader(about, &service.part, log.hook)?;
                }
            }
            State::Unchecked => {}
        }
        self.current = Some(service);
        Ok(())
    }

    fn begin_service(&mut self, about: &About, part: &Part) -> Result<State> {
        if part.protocol == DOCUMENTS {
            return Ok(State::Documents(Image::default()));
        }
        let at = part.at.with_context(|| unreadable(&part.name))?;
        let Some(hook) = log_of(self.registry, &part.protocol) else {
            self.cannot_restore(anyhow!(unknown_protocol(&part.name, &part.protocol)))?;
            return Ok(State::Unchecked);
        };
        let log = NewLog { service: part.name.clone(), hook, at, pages: 0 };
        log.write(Record::founding_vote(at), &mut self.purpose)?;
        if part.protocol == files::NAME {
            if self.left_out.is_some() {
                return Ok(State::EmptyCatalogue(log, Box::new(EmptyCatalogue::new()?)));
            }
            let keys = self.settings.as_ref().and_then(|settings| settings.cluster_keys.as_deref());
            return Ok(State::Catalogue(log, Box::new(FileCheck::new(keys))));
        }
        match self.page_loader(about, part, hook) {
            Ok(load) => return Ok(State::Log(log, load)),
            Err(error) if self.settings.is_some() => self.cannot_restore(error)?,
            // The service has a custom policy, or a parameter without a default.
            Err(_) => self
                .cautions
                .push(format!("without the cluster key, the state of `{}` is not checked", part.name)),
        }
        Ok(State::Unchecked)
    }

    fn page_loader(&self, about: &About, part: &Part, hook: &ReplicatedLog) -> Result<PageLoader> {
        // A machine with other policies would take the pages for damaged.
        ensure!(
            self.accepts_settings || part.policies.is_empty(),
            "the state of `{}` needs its custom policies",
            part.name
        );
        let shared = self.settings.as_ref().map_or_else(|| defaults(about), Settings::shared);
        hook.page_loader(self.registry, &shared.example_node()?, &part.protocol).map_err(anyhow::Error::msg)
    }

    fn end_service(&mut self) -> Result<()> {
        let Some(Service { part, state }) = self.current.take() else { return Ok(()) };
        match state {
            State::Documents(image) => {
                // The error of the store would give advice about the folder of a node.
                for (tag, record) in image.into_records().ok().with_context(|| unreadable(&part.name))? {
                    ensure!(postcard::from_bytes::<replica::Record>(&record).is_ok(), unreadable(&part.name));
                    self.purpose.record(&part.name, tag, &record)?;
                }
            }
            State::Catalogue(mut log, mut check) => {
                // The node's write timeout runs while a new backup is not read, so that skips pages which it would discard.
                let needs_pages = !matches!(self.purpose, Purpose::Save);
                for page in check.end_pages().take_while(|_| needs_pages) {
                    log.add_page(page, &mut self.purpose)?;
                }
                log.end(&mut self.purpose)?;
                self.files = Some(check);
            }
            State::EmptyCatalogue(mut log, mut catalogue) => {
                for page in catalogue.end_pages() {
                    log.add_page(page, &mut self.purpose)?;
                }
                log.end(&mut self.purpose)?;
                self.left_out = Some(LeftOut { files: catalogue.files_left_out });
            }
            State::Log(log, _) => log.end(&mut self.purpose)?,
            State::Unchecked => {}
        }
        Ok(())
    }

    fn finish(mut self, mut about: About) -> Result<Findings> {
        self.end_service()?;
        ensure!(self.has_settings, "it lacks its settings");
        ensure!(
            self.has_token == (about.token == TokenOrigin::Entry),
            "its API token is missing or out of place"
        );
        for part in &about.services {
            ensure!(self.services.contains(&part.name), "it lacks the state of `{}`", part.name);
        }
        about.warnings.append(&mut self.warnings);
        if about.has_lost_authority && self.left_out.is_none() {
            self.cautions.push(LOST_AUTHORITY.into());
        }
        let files = self.files.map(|check| check.finish()).unwrap_or_default();
        Ok(Findings {
            about,
            files,
            settings: self.settings,
            left_out: self.left_out,
            cautions: self.cautions,
        })
    }
}
