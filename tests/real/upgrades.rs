//! A cluster is upgraded node by node, while clients write.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::thread;

use seedbed::contract::*;
use seedbed_core_log::Group;
use seedbed_real::Registration;
use seedbed_real::deploy::ClusterPlan;
use seedbed_runner::registry::Registry;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::fixture::{Fixture, agent, within};
use crate::load::Load;
use crate::log_upgrades::Sum;

const FILE: &str = "name = \"numbers\"\nprotocol = \"numbers\"\nnodes = 3\n";
const NODES: u32 = 3;
/// Acknowledged writes before and after each upgrade, at least.
const BURST: u64 = 20;
/// Environment variables: the file of a node, and the version that it is to run.
const NODE: &str = "SEEDBED_TEST_NODE";
const VERSION: &str = "SEEDBED_TEST_VERSION";

/// What version 1 sends and stores.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum First {
    One(u64),
}
impl Wire for First {}

/// Version 2 has added a variant, which version 1 cannot read.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
enum Second {
    One(u64),
    Many(Vec<u64>),
}
impl Wire for Second {}

/// The words of a version.
pub(crate) trait Words:
    Wire + Clone + Debug + Eq + std::hash::Hash + Serialize + DeserializeOwned + Send + Sync + 'static
{
    const VERSION: u16;
    fn say(numbers: Vec<u64>, version: u16) -> Vec<Self>;
    fn numbers(self) -> Vec<u64>;
}

impl Words for First {
    const VERSION: u16 = 1;
    fn say(numbers: Vec<u64>, _: u16) -> Vec<Self> {
        numbers.into_iter().map(Self::One).collect()
    }
    fn numbers(self) -> Vec<u64> {
        let Self::One(number) = self;
        vec![number]
    }
}

impl Words for Second {
    const VERSION: u16 = 2;
    fn say(numbers: Vec<u64>, version: u16) -> Vec<Self> {
        if version < 2 { numbers.into_iter().map(Self::One).collect() } else { vec![Self::Many(numbers)] }
    }
    fn numbers(self) -> Vec<u64> {
        match self {
            Self::One(number) => vec![number],
            Self::Many(numbers) => numbers,
        }
    }
}

/// Numbers that every node hears of in the end.
#[derive(Clone, Debug, Serialize)]
struct Numbers<W> {
    nodes: u32,
    held: BTreeSet<u64>,
    version: u16,
    #[serde(skip)]
    words: std::marker::PhantomData<W>,
}

impl<W: Words> Protocol for Numbers<W> {
    const VERSION: u16 = W::VERSION;
    const OLDEST: u16 = 1;
    type Config = u32;
    type Message = W;
    type Timer = ();
    type Command = u64;
    type Reply = u64;
    type Record = W;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(nodes: &Arc<u32>, _: NodeId) -> Self {
        Self { nodes: **nodes, held: BTreeSet::new(), version: 0, words: std::marker::PhantomData }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        self.version = cx.version;
        let heard = match input {
            Input::Start { log } => {
                self.held = log.into_iter().flat_map(W::numbers).collect();
                cx.set((), Duration::from_millis(50));
                return;
            }
            Input::Timer { .. } => {
                let me = cx.me;
                for node in (0..self.nodes).map(NodeId).filter(|node| *node != me) {
                    W::say(self.held.iter().copied().collect(), cx.version)
                        .into_iter()
                        .for_each(|word| cx.send(node, word));
                }
                cx.set((), Duration::from_millis(50));
                return;
            }
            Input::Command { id, command } => {
                assert!(command != u64::MAX, "a test asks for this panic");
                cx.reply(id, command);
                vec![command]
            }
            Input::Message { message, .. } => message.numbers(),
            _ => return,
        };
        let new: Vec<u64> = heard.into_iter().filter(|number| self.held.insert(*number)).collect();
        if !new.is_empty() {
            W::say(new, cx.version).into_iter().for_each(|word| cx.persist(word));
        }
    }
}

impl<W: Words> Subject for Numbers<W> {
    type Settings = ();
    type Load = ();
    type Probe = ();
    const ABOUT: &'static str = "every node hears of all numbers";

    fn config((): &(), nodes: u32) -> Result<u32, String> {
        Ok(nodes)
    }
    fn facts(&self) -> Vec<(&'static str, String)> {
        vec![("version", self.version.to_string()), ("held", self.held.len().to_string())]
    }
}

fn registry(version: &str) -> Registry {
    fn with<A: Subject, B: Subject>() -> Registry {
        let registry = Registration::<A>::default().add_to(seedbed::protocols::built_in(), "numbers");
        Registration::<B>::default().add_to(registry, "sum")
    }
    match version {
        "1" => with::<Numbers<First>, Group<Sum<First>>>(),
        _ => with::<Numbers<Second>, Group<Sum<Second>>>(),
    }
}

#[test]
#[ignore = "the test below runs its nodes with this"]
fn node() {
    let (Ok(file), Ok(version)) = (std::env::var(NODE), std::env::var(VERSION)) else { return };
    let registry = registry(&version);
    let plan = seedbed_real::deploy::NodePlan::load(Path::new(&file), &registry).unwrap();
    let ended = plan.host(&registry).unwrap().serve();
    ended.unwrap_or_else(|error| panic!("{error}"));
}

/// Starts a node in a version.
fn start(fixture: &mut Fixture, node: u32, version: &str) -> usize {
    let mut command = Command::new(std::env::current_exe().expect("this program"));
    let file = fixture.path(&format!("numbers/n{node}/NODE.toml"));
    command
        .args(["upgrades::node", "--exact", "--ignored", "--nocapture"])
        .env(NODE, file)
        .env(VERSION, version);
    fixture.launch(command, &format!("numbers/n{node}/log"))
}

/// A cluster of version 1, and its processes.
pub(crate) fn first_version(protocol: &str, file: &str) -> (Fixture, Vec<usize>) {
    let mut fixture = Fixture::of(&format!("upgrades-{protocol}"), "numbers", registry("2"));
    fixture.write_cluster("numbers.toml", file);
    let plan = ClusterPlan::load(&fixture.path("numbers.toml"), &[], &registry("1")).expect("a cluster");
    let _lock = fixture.home().lock().expect("nobody else starts nodes here");
    fixture.home().settle(&plan, &registry("1")).expect("the folders of its nodes");
    let children = (0..NODES).map(|node| start(&mut fixture, node, "1")).collect();
    (fixture, children)
}

/// Stops a node, and starts it in version 2.
pub(crate) fn upgrade(fixture: &mut Fixture, children: &mut [usize], node: u32) {
    let child = &mut children[node as usize];
    fixture.child(*child).ask_to_stop();
    assert_eq!(fixture.end(*child), Some(0), "{}", fixture.read(&format!("numbers/n{node}/log")));
    *child = start(fixture, node, "2");
}

pub(crate) fn fact(fixture: &Fixture, node: u32, name: &str) -> Option<u64> {
    fixture.status(node)?["facts"][name].as_str()?.parse().ok()
}

/// Gives numbers to one node after the other, until it is over. Returns those that were acknowledged.
fn write(apis: &[String], token: &str, load: &Load) -> BTreeSet<u64> {
    let mut acknowledged = BTreeSet::new();
    for (number, api) in (0..).zip(apis.iter().cycle()) {
        if !load.goes_on() {
            break;
        }
        let request = agent().post(format!("http://{api}/api/v1/commands")).header("Authorization", token);
        let answer = request.header("Content-Type", "application/json").send(number.to_string());
        if answer.is_ok() {
            acknowledged.insert(number);
        }
        load.count(answer.is_ok());
    }
    acknowledged
}

#[test]
fn a_cluster_is_upgraded_node_by_node_under_load() {
    let (mut fixture, mut children) = first_version("numbers", FILE);
    let all = |fixture: &Fixture, name: &str, value: u64| {
        within(&format!("all nodes to have the {name} {value}"), || {
            (0..NODES).all(|node| fact(fixture, node, name) == Some(value)).then_some(())
        });
    };
    all(&fixture, "version", 1);

    let apis: Vec<String> = (0..NODES).map(|node| fixture.api(node).expect("an HTTP API")).collect();
    let token = format!("Bearer {}", fixture.token());
    let load = Load::default();
    let acknowledged = thread::scope(|scope| {
        let writer = scope.spawn(|| write(&apis, &token, &load));
        load.end_after(|| {
            for node in 0..NODES {
                load.burst(BURST);
                upgrade(&mut fixture, &mut children, node);
                within("the new version to run", || fact(&fixture, node, "version"));
            }
            all(&fixture, "version", 2);
            load.burst(BURST);
        });
        writer.join().expect("the client")
    });
    assert!(acknowledged.len() > 50, "{}", acknowledged.len());
    let held = within("all nodes to hold the same", || {
        let held: Vec<u64> = (0..NODES).map(|node| fact(&fixture, node, "held")).collect::<Option<_>>()?;
        held.iter().all(|count| *count == held[0] && *count >= acknowledged.len() as u64).then_some(held[0])
    });

    // There is no way back: the disk has words that version 1 cannot read. The node says so, and loses nothing.
    fixture.child(children[0]).ask_to_stop();
    assert_eq!(fixture.end(children[0]), Some(0));
    let old = start(&mut fixture, 0, "1");
    assert_ne!(fixture.end(old), Some(0));
    let log = fixture.read("numbers/n0/log");
    assert!(log.contains("later version"), "{log}");
    start(&mut fixture, 0, "2");
    all(&fixture, "held", held);
}
