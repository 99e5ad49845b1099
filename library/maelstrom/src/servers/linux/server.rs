//! The program of one node, with its files found and its placeholders filled. Nothing here executes it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use seedbed_contract::Duration;
use seedbed_contract::distribution::Files;
use seedbed_contract::settings::{Problem, Spanned};
use seedbed_runner::registry::servers::NodeSpec;
use seedbed_tracer::{HOME, Layout, NameDurability, OWN_FOLDERS, Variation};

use super::beside::{Beside, Copies};
use super::clocks::read_date;
use super::cluster::lasting_text;
use super::output_metrics::OutputMetric;
use super::pattern::Pattern;
use super::placeholders::{Placeholders, doubt, misspelt};
use super::words;
use crate::launch::{self, FIXED, INHERITED};
use crate::servers::params::Params;

/// Where each machine has the module for clients in Python.
const MODULES: &str = "/seedbed";
const CLIENT_MODULE: &str = include_str!("../seedbed_client.py");
/// Lines must come at once, and without colours.
const PLAIN_OUTPUT: [(&str, &str); 3] = [("PYTHONUNBUFFERED", "1"), ("TERM", "dumb"), ("NO_COLOR", "1")];
/// A program needs the real ones of these folders.
const SYSTEM_FOLDERS: [&str; 9] =
    ["/bin", "/dev", "/etc", "/lib", "/lib64", "/proc", "/sys", "/usr", MODULES];

/// A pattern by which a node takes a role.
#[derive(Debug)]
pub(super) struct RoleSign {
    pub(super) role: &'static str,
    pub(super) pattern: Pattern,
}

#[derive(Debug)]
pub(super) struct Server {
    pub(super) name: String,
    pub(super) class: String,
    program: PathBuf,
    args: Vec<OsString>,
    env: BTreeMap<OsString, OsString>,
    pub(super) layout: Layout,
    pub(super) input: String,
    pub(super) roles: Vec<RoleSign>,
    pub(super) never: Vec<Pattern>,
    pub(super) metrics: Vec<OutputMetric>,
    /// The warnings about its texts, which each run gives.
    pub(super) doubts: Vec<String>,
    /// When the run begins on its wall clock, in nanoseconds since 1970, if the scenario says so.
    pub(super) date: Option<u64>,
    pub(super) start: Duration,
    pub(super) restart: Option<Duration>,
    pub(super) is_script: bool,
    pub(super) takes_requests: bool,
    /// It has no program, and is a client of the HTTP load.
    pub(super) sends_http: bool,
    pub(super) variation: Variation,
}

impl Server {
    pub(super) fn of(
        spec: &NodeSpec,
        params: &Params,
        values: &Placeholders,
        files: &dyn Files,
    ) -> Result<Self, Problem> {
        let run = params.run.as_ref().ok_or_else(|| {
            Problem::new(spec.span, format!("{} has no command", spec.name))
                .help("set `params.run` for all nodes, or give each node a class with one. Without `cluster.nodes`, the counts of the classes add up")
        })?;
        if spec.takes_requests && (params.script || !params.input.0.is_empty()) {
            let message = format!(
                "{} takes the requests of `[maelstrom]`, so it has no `script` and no `input`",
                spec.name
            );
            return Err(
                Problem::new(spec.span, message).help("name the class of the clients in `maelstrom.to`")
            );
        }
        let beside = Beside { folder: &params.folder, files };
        let sends_http = run.is_empty();
        let mut layout = if sends_http { Layout::default() } else { layout(params, values, beside)? };
        let (program, args) =
            if sends_http { Default::default() } else { command(run, values, beside, &layout)? };
        let mut env = environment(params, values)?;
        env.extend(super::client::environment(spec));
        layout.visible = needed_paths(&program, &args, &env, values);
        let pattern = |text: &Spanned<String>| {
            Pattern::new(values.fill(text)).map_err(|why| Problem::new(text.span, why))
        };
        let signs =
            params.roles.iter().flat_map(|(role, patterns)| patterns.0.iter().map(move |text| (role, text)));
        let mut variation = Variation::default();
        variation.shuffles_threads = params.shuffle_threads;
        variation.cuts_reads = params.cut_reads;
        Ok(Self {
            name: spec.name.clone(),
            class: spec.class.clone(),
            program,
            args,
            env,
            layout,
            input: params
                .input
                .0
                .iter()
                .flat_map(|text| text.lines())
                .map(|line| values.fill(line) + "\n")
                .collect(),
            roles: signs
                .map(|(role, text)| Ok(RoleSign { role: lasting_text(role), pattern: pattern(text)? }))
                .collect::<Result<_, Problem>>()?,
            never: params.never.iter().map(pattern).collect::<Result<_, _>>()?,
            metrics: params
                .metrics
                .iter()
                .map(|(name, patterns)| {
                    OutputMetric::new(name, patterns, spec.span, |text| values.fill(text))
                })
                .collect::<Result<_, _>>()?,
            doubts: doubts(params, values),
            date: params.date.as_ref().map(read_date).transpose()?,
            start: params.start,
            // A script has one verdict, also if it inherits this key.
            restart: params.restart.filter(|_| !params.script),
            is_script: params.script && !sends_http,
            sends_http,
            takes_requests: spec.takes_requests,
            variation,
        })
    }

    pub(super) const fn is_client(&self) -> bool {
        self.is_script || self.takes_requests || self.sends_http
    }

    /// The first one for a command says what will run.
    pub(super) fn command(&self) -> Command {
        launch::announce(&self.program, &self.args);
        let mut command = Command::new(&self.program);
        command.args(&self.args).env_clear().envs(&self.env);
        command
    }

    /// The subject of a warning, which is the same for all nodes of a class.
    pub(super) fn subject(&self) -> String {
        match self.class.as_str() {
            "" => "a program".into(),
            class => format!("the program of `{class}`"),
        }
    }
}

/// A warning for each text that seems to have an unknown placeholder.
fn doubts(params: &Params, values: &Placeholders) -> Vec<String> {
    let words = params.run.iter().flat_map(|run| words::split(run).unwrap_or_default());
    // The braces of Python's formatted strings look like placeholders.
    let files =
        params.files.iter().filter(|(name, _)| Path::new(name).extension().is_none_or(|it| it != "py"));
    let others = params.env.iter().chain(&params.folders).chain(files.map(|(_, text)| text));
    let texts = words.chain(others.map(|text| text.value.clone())).chain(params.input.0.iter().cloned());
    texts.chain(params.files.keys().cloned()).filter_map(|text| doubt(&values.fill(&text), values)).collect()
}

fn has_only_names(path: &Path) -> bool {
    path.components().all(|part| part != Component::ParentDir) && path.file_name().is_some()
}

fn layout(params: &Params, values: &Placeholders, beside: Beside<'_>) -> Result<Layout, Problem> {
    let mut layout = Layout::default();
    layout.names = match params.lose_unsynced_names {
        None => NameDurability::Ext4,
        Some(true) => NameDurability::Posix,
        Some(false) => NameDurability::AtOnce,
    };
    for folder in &params.folders {
        let path = PathBuf::from(values.fill(folder));
        if !path.is_absolute() || !has_only_names(&path) {
            return Err(Problem::new(folder.span, "this is not an absolute path such as `/data`"));
        }
        if SYSTEM_FOLDERS.iter().any(|system| path == Path::new(system)) {
            return Err(
                Problem::new(folder.span, "programs need the real folder").help("name a folder within it")
            );
        }
        layout.folders.push(path);
    }
    for (name, text) in &params.files {
        let seen = Path::new(HOME).join(values.fill(name));
        let mut own = OWN_FOLDERS.iter().map(Path::new).chain(layout.folders.iter().map(PathBuf::as_path));
        if !has_only_names(&seen) || !own.any(|folder| seen.starts_with(folder) && seen != folder) {
            return Err(Problem::new(
                text.span,
                format!("{} is not within the node's folders", seen.display()),
            )
            .help("use a relative path without `..`, or add its folder to `folders`"));
        }
        layout.texts.push((seen, values.fill(text)));
    }
    layout.texts.push((Path::new(MODULES).join("seedbed_client.py"), CLIENT_MODULE.into()));
    let mut copies = Copies::new(beside);
    for written in &params.copy {
        let name = values.fill(written);
        let path = Path::new(&name);
        // What comes from elsewhere keeps only its last name.
        let place = if path.is_relative() && has_only_names(path) {
            Some(path.as_os_str())
        } else {
            path.file_name()
        };
        let place = place.ok_or_else(|| {
            Problem::new(written.span, "name the files and folders that the program needs")
                .help("the whole folder would include the results of each run")
        })?;
        copies.add(&name, place.as_ref()).map_err(|why| Problem::new(written.span, why))?;
    }
    layout.copies = copies.list;
    Ok(layout)
}

/// The file of the program, and its arguments.
fn command(
    run: &Spanned<String>,
    values: &Placeholders,
    beside: Beside<'_>,
    layout: &Layout,
) -> Result<(PathBuf, Vec<OsString>), Problem> {
    let wrong = |why: String| Problem::new(run.span, why);
    // The other placeholders come last, so that a folder with a space stays one word. Sums with spaces need quotes.
    let words: Vec<String> =
        words::split(&values.fill_lists(run)).map_err(wrong)?.iter().map(|word| values.fill(word)).collect();
    if let Some(why) = words.iter().find_map(|word| misspelt(word)) {
        return Err(wrong(why));
    }
    let (name, args) = words.split_first().ok_or_else(|| wrong("this command is empty".into()))?;
    let in_path = || launch::in_path(name);
    let program = beside.file(name).or_else(|why| match name.contains('/') {
        true => Err(wrong(why)),
        false if name.contains('=') => {
            Err(wrong(format!("`{name}` is not a program")).help("variables belong in `env`"))
        }
        false => {
            in_path().ok_or_else(|| wrong(format!("`{name}` is neither in PATH nor beside the scenario")))
        }
    })?;
    launch::check_executable(&program, run.span)?;
    let is_on_disk = |word: &str| {
        let seen = Path::new(HOME).join(word);
        layout.texts.iter().any(|(path, _)| *path == seen)
            || layout.copies.iter().any(|(path, _)| *path == seen)
    };
    let argument = |word: &String| match is_on_disk(word) || word.starts_with('/') {
        true => word.into(),
        false => beside.file(word).map_or_else(|_| word.into(), Into::into),
    };
    Ok((program, args.iter().map(argument).collect()))
}

fn environment(params: &Params, values: &Placeholders) -> Result<BTreeMap<OsString, OsString>, Problem> {
    let inherited = INHERITED.into_iter().filter_map(|name| Some((name.into(), std::env::var_os(name)?)));
    let mut env: BTreeMap<OsString, OsString> = inherited.collect();
    // Python finds the packages of `pip install --user` by the real home.
    if let Some(home) = env.insert("HOME".into(), HOME.into()) {
        env.insert("PYTHONUSERBASE".into(), Path::new(&home).join(".local").into());
    }
    env.extend(FIXED.into_iter().chain(PLAIN_OUTPUT).map(|(name, value)| (name.into(), value.into())));
    // As in a container.
    env.insert("HOSTNAME".into(), values.name.clone().into());
    for variable in &params.env {
        let (name, value) = launch::split_variable(variable)?;
        env.insert(name.into(), values.fill(value).into());
    }
    let python_path = env.entry("PYTHONPATH".into()).or_default();
    python_path.push(if python_path.is_empty() { "" } else { ":" });
    python_path.push(MODULES);
    Ok(env)
}

/// The real files that a program must see, even if they lie in `/tmp`, of which it has its own.
fn needed_paths(
    program: &Path,
    args: &[OsString],
    env: &BTreeMap<OsString, OsString>,
    values: &Placeholders,
) -> Vec<PathBuf> {
    let of_runtimes = INHERITED.iter().chain(&["PYTHONUSERBASE"]).filter(|name| **name != "HOME");
    let searched =
        of_runtimes.filter_map(|name| env.get(std::ffi::OsStr::new(name))).flat_map(std::env::split_paths);
    // A folder among the arguments is rather one that the program means to write to.
    let named = args.iter().map(PathBuf::from).filter(|path| path.is_file());
    let paths = [program.into(), PathBuf::from(&values.folder)].into_iter().chain(named).chain(searched);
    paths
        .filter(|path| path.is_absolute())
        .flat_map(|path| [path.canonicalize().ok(), Some(path)])
        .flatten()
        .collect()
}
