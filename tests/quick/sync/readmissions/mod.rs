//! A replica is cut off, revoked, and let in again with its old disk. A scenario cannot change the members, so this hunt is here.
//!
//! An acknowledged document or field disappears only by a deletion or write of a client, and nothing removed returns. Otherwise,
//! the replica must be refused, and no document may change. An empty member that starts with it may take its documents before
//! anyone has refused them, and is then refused, too.

mod history;

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::TestCaseResult;
use seedbed_contract::{Duration, Json};
use seedbed_core_documents::replica::{Command, Reply};
use seedbed_core_documents::{Deletes, DocumentId, DocumentState, Schema};

use self::history::{Content, Edit, Write, outcomes};
use crate::cluster::{Cluster, DELETIONS_MAX};
use crate::ground::{ms, secs};
use crate::situations::{Situations, check_cases};

const COLLECTION: &str = "notes";
const RETURNING: u32 = 2;
const NEWCOMER: u32 = 3;
const WIPED: u32 = 1;
/// Half of these documents exist at the start.
const KEYS: u64 = 6;
/// These documents need several batches.
const LARGE: std::ops::Range<u64> = 100..108;
const LARGE_BYTES: usize = 70_000;
const FIRST_CHURNED: u64 = 1_000;
/// Enough for the collection of tombstones and removed fields.
const SETTLING_SECS: u64 = 25;

const ADMITTED: &str = "the replica brings unsynced writes";
const ADMITTED_AFTER_FORGETTING: &str = "it does so although the others have forgotten deletions";
const ADMITTED_BESIDE_NEWCOMER: &str = "it does so after another member has joined";
const REFUSED_FOR_DELETIONS: &str = "it is refused, and no field was removed";
const REFUSED_FOR_FIELDS: &str = "it is refused, and no deletion is forgotten";
const BROKEN_CATCH_UP: &str = "a catch-up breaks off after some of the documents";
const ADMITTED_BESIDE_EMPTY: &str = "it brings unsynced writes while a member is empty";
const REFUSED_BESIDE_EMPTY: &str = "it is refused, and an empty member catches up";
const REFUSED_WITH_EMPTY: &str = "it is refused, and so is an empty member that has its documents";
const WRITES_AFTER_REFUSAL: &str = "it is refused, restarts alone, and takes writes";

#[test]
fn a_readmitted_replica_loses_nothing_and_brings_nothing_back() {
    let required = [
        ADMITTED,
        ADMITTED_AFTER_FORGETTING,
        ADMITTED_BESIDE_NEWCOMER,
        REFUSED_FOR_DELETIONS,
        REFUSED_FOR_FIELDS,
        BROKEN_CATCH_UP,
    ];
    check_cases(300, case(), &required, |case| Run::through(&case));
}

#[test]
fn neither_an_empty_member_nor_a_restart_gets_around_a_refusal() {
    let required = [ADMITTED_BESIDE_EMPTY, REFUSED_BESIDE_EMPTY, REFUSED_WITH_EMPTY, WRITES_AFTER_REFUSAL];
    check_cases(300, case_with_detours(), &required, |case| Run::through(&case));
}

#[derive(Clone, Debug)]
struct Case {
    seed: u64,
    deletes: Deletes,
    has_old_deletions: bool,
    while_cut_off: Vec<Step>,
    while_revoked: Vec<Step>,
    /// Whether all nodes restart for the readmission, as with `seedbed up`.
    restarts_all: bool,
    /// The member that the replica reaches first, and how much later it reaches the others.
    first_contact: (u32, u64),
    /// The members that start with it, and have no data.
    empty: Vec<u32>,
    /// The connections that come up before that contact.
    early_links: Vec<EarlyLink>,
    /// If it is refused: what it writes after a restart without the others. Then it is connected as before.
    after_refusal: Option<Vec<Step>>,
}

#[derive(Clone, Debug)]
struct EarlyLink {
    ends: (u32, u32),
    /// The time until the next one comes up.
    lead: Duration,
}

#[derive(Clone, Debug)]
enum Step {
    Write {
        node: u32,
        key: u64,
        edit: Edit,
    },
    /// A write of the returning replica, of which only a push arrives.
    PushedWrite {
        key: u64,
        edit: Edit,
    },
    /// It writes the large documents, and is connected for this number of microseconds.
    CatchUp(u64),
    /// A member deletes a document that the returning replica has written.
    DeleteLatest,
    /// A member removes a field of one, and patches it again when the removal has settled.
    CollectField(&'static str),
    /// More deletions than a collection remembers.
    Churn,
    Settle,
    Restart(u32),
    Join,
}

fn field() -> impl Strategy<Value = &'static str> {
    select(&["a", "b", "c"][..])
}

fn edit() -> impl Strategy<Value = Edit> {
    prop_oneof![
        3 => Just(Edit::Put),
        4 => field().prop_map(Edit::Set),
        1 => field().prop_map(Edit::Remove),
        2 => Just(Edit::Delete),
    ]
}

fn write(nodes: std::ops::Range<u32>) -> impl Strategy<Value = Step> {
    (nodes, 0..KEYS, edit()).prop_map(|(node, key, edit)| Step::Write { node, key, edit })
}

fn case() -> impl Strategy<Value = Case> {
    let while_cut_off = prop_oneof![
        10 => write(RETURNING..RETURNING + 1),
        2 => write(0..RETURNING),
        4 => (0..KEYS, edit()).prop_map(|(key, edit)| Step::PushedWrite { key, edit }),
        2 => (2_000..14_000_u64).prop_map(Step::CatchUp),
        1 => Just(Step::Restart(RETURNING)),
    ];
    let while_revoked = prop_oneof![
        4 => write(0..RETURNING),
        1 => write(RETURNING..RETURNING + 1),
        4 => Just(Step::DeleteLatest),
        3 => field().prop_map(Step::CollectField),
        1 => Just(Step::Churn),
        2 => Just(Step::Settle),
        1 => (0..=RETURNING).prop_map(Step::Restart),
        2 => Just(Step::Join),
    ];
    let deletes = prop_oneof![3 => Just(Deletes::Win), 1 => Just(Deletes::YieldToUpdates)];
    let steps = (prop::collection::vec(while_cut_off, 0..9), prop::collection::vec(while_revoked, 0..8));
    let first_contact = (select(&[0, 1, NEWCOMER][..]), 0..3_000_u64);
    (any::<u64>(), deletes, any::<bool>(), steps, any::<bool>(), first_contact).prop_map(
        |(seed, deletes, has_old_deletions, (while_cut_off, while_revoked), restarts_all, first_contact)| {
            Case {
                seed,
                deletes,
                has_old_deletions,
                while_cut_off,
                while_revoked,
                restarts_all,
                first_contact,
                empty: Vec::new(),
                early_links: Vec::new(),
                after_refusal: None,
            }
        },
    )
}

fn case_with_detours() -> impl Strategy<Value = Case> {
    let empty = prop::sample::subsequence(vec![WIPED, NEWCOMER], 0..=2);
    let lead = prop_oneof![0..10_000_u64, 0..3_000_000_u64].prop_map(Duration::from_micros);
    let link = ((0..=NEWCOMER, 0..=NEWCOMER), lead).prop_map(|(ends, lead)| EarlyLink { ends, lead });
    let after_refusal = prop::option::of(prop::collection::vec(write(RETURNING..RETURNING + 1), 0..3));
    // Few cases end in a refusal by themselves.
    let forgetting = prop_oneof![Just(Step::DeleteLatest), field().prop_map(Step::CollectField)];
    (case(), forgetting, empty, prop::collection::vec(link, 0..8), after_refusal).prop_map(
        |(mut case, forgetting, empty, early_links, after_refusal)| {
            case.while_revoked.push(forgetting);
            Case { empty, early_links, after_refusal, ..case }
        },
    )
}

struct Run {
    cluster: Cluster,
    deletes: Deletes,
    /// All but the returning replica.
    members: Vec<u32>,
    /// Those of them that have started without data at the readmission.
    empty: Vec<u32>,
    /// Those of these that were refused with it.
    refused_copies: Vec<u32>,
    is_revoked: bool,
    /// The acknowledged writes of each document.
    writes: BTreeMap<u64, Vec<Write>>,
    values: u64,
    situations: Situations,
}

impl Run {
    fn through(case: &Case) -> Result<Situations, TestCaseError> {
        let mut run = Self {
            cluster: Cluster::new(case.seed),
            deletes: case.deletes,
            members: vec![0, 1],
            empty: Vec::new(),
            refused_copies: Vec::new(),
            is_revoked: false,
            writes: BTreeMap::new(),
            values: 0,
            situations: Situations::new(),
        };
        run.found(case.has_old_deletions);
        run.cluster.isolate(RETURNING);
        case.while_cut_off.iter().for_each(|step| run.take(step));
        run.is_revoked = true;
        run.tell_members();
        case.while_revoked.iter().for_each(|step| run.take(step));
        run.take(&Step::Settle);

        run.readmit(case, &case.empty)?;
        if let Some(steps) = &case.after_refusal
            && run.cluster.unready(RETURNING).is_some()
        {
            run.cluster.kill(RETURNING);
            run.cluster.start(RETURNING, &run.nodes());
            let acknowledged = run.writes.values().flatten().count();
            steps.iter().for_each(|step| run.take(step));
            run.note(WRITES_AFTER_REFUSAL, run.writes.values().flatten().count() > acknowledged);
            run.readmit(case, &[])?;
        }
        Ok(run.situations)
    }

    fn found(&mut self, has_old_deletions: bool) {
        let nodes = self.nodes();
        nodes.iter().for_each(|node| self.cluster.start(*node, &nodes));
        self.cluster.connect_all();
        let schema = Schema::new(self.deletes, []).unwrap();
        self.cluster.ask(0, Command::CreateCollection { collection: COLLECTION.parse().unwrap(), schema });
        self.cluster.run_for(secs(1));
        (0..KEYS / 2).for_each(|key| self.write(key as u32, key, Edit::Put, false));
        if has_old_deletions {
            self.take(&Step::Churn);
        }
        self.take(&Step::Settle);
    }

    fn take(&mut self, step: &Step) {
        match *step {
            Step::Write { node, key, edit } => self.write(node, key, edit, node == RETURNING),
            Step::PushedWrite { key, edit } => {
                self.acknowledge(RETURNING, key, edit, true);
                self.cluster.leak(RETURNING, 0);
                self.cluster.run_for(ms(20));
            }
            Step::CatchUp(micros) => {
                // In the opposite order of the batches.
                LARGE.rev().for_each(|key| self.write(RETURNING, key, Edit::Put, true));
                self.cluster.connect(RETURNING, 0);
                self.cluster.run_for(Duration::from_micros(micros));
                self.cluster.isolate(RETURNING);
                self.cluster.run_for(secs(5));
                let arrived = LARGE.filter(|key| self.body(0, *key).is_some()).count();
                self.note(BROKEN_CATCH_UP, arrived > 0 && arrived < LARGE.count());
            }
            Step::DeleteLatest => self.write(0, self.latest_offline(), Edit::Delete, false),
            Step::CollectField(field) => {
                let key = self.latest_offline();
                self.write(0, key, Edit::Remove(field), false);
                self.take(&Step::Settle);
                self.write(1, key, Edit::Set("d"), false);
            }
            Step::Churn => {
                for _ in 0..=DELETIONS_MAX {
                    let key = FIRST_CHURNED + self.values;
                    [Edit::Put, Edit::Delete].into_iter().for_each(|edit| self.write(0, key, edit, false));
                }
            }
            Step::Settle => self.cluster.run_for(secs(SETTLING_SECS)),
            Step::Restart(node) => {
                self.cluster.kill(node);
                self.cluster.start(node, &self.known_to(node));
                self.connect_members();
            }
            Step::Join if self.members.contains(&NEWCOMER) => {}
            Step::Join => {
                self.members.push(NEWCOMER);
                self.cluster.start(NEWCOMER, &self.members);
                self.tell_members();
                self.connect_members();
            }
        }
    }

    /// Of the documents that the members have, the one that the returning replica has written last.
    fn latest_offline(&self) -> u64 {
        let has_arrived = |key: &u64| self.body(0, *key).is_some();
        let written = |key: &u64| self.writes[key].iter().rfind(|write| write.is_offline).map(|it| it.stamp);
        self.writes.keys().copied().filter(has_arrived).max_by_key(written).unwrap_or(0)
    }

    fn nodes(&self) -> Vec<u32> {
        let mut nodes = [&self.members[..], &[RETURNING]].concat();
        nodes.sort_unstable();
        nodes
    }

    /// The returning replica never hears of its revocation.
    fn known_to(&self, node: u32) -> Vec<u32> {
        if self.is_revoked && node != RETURNING { self.members.clone() } else { self.nodes() }
    }

    fn tell_members(&mut self) {
        for node in self.nodes() {
            self.cluster.tell_members(node, &self.known_to(node));
        }
    }

    fn connect_members(&mut self) {
        for &one in &self.members {
            self.members.iter().for_each(|other| self.cluster.connect(one, *other));
        }
        self.cluster.run_for(secs(2));
    }

    /// Leaves time for the pushes, so that the next write has seen this one unless a cut is between them.
    fn write(&mut self, node: u32, key: u64, edit: Edit, is_offline: bool) {
        self.acknowledge(node, key, edit, is_offline);
        self.cluster.run_for(ms(20));
    }

    fn acknowledge(&mut self, node: u32, key: u64, edit: Edit, is_offline: bool) {
        // The removal of a field that the replica does not have writes nothing.
        if let Edit::Remove(field) = edit
            && self.body(node, key).is_none_or(|body| !body.as_str().contains(&format!(r#""{field}":"#)))
        {
            return;
        }
        self.values += 1;
        let value = self.values;
        let (Reply::Written { stamp, .. } | Reply::Deleted { stamp, .. }) =
            self.cluster.ask(node, command(key, edit, value))
        else {
            return;
        };
        let state = self.cluster.store(node).state(COLLECTION, DocumentId::numbered(key)).unwrap();
        let write = Write { edit, value, stamp, epoch: state.epoch(), seen: state.seen(), is_offline };
        self.writes.entry(key).or_default().push(write);
    }

    fn readmit(&mut self, case: &Case, empty: &[u32]) -> TestCaseResult {
        let before = self.nodes().into_iter().map(|node| (node, self.documents(node))).collect();
        let bodies_before = self.writes.keys().map(|key| (*key, self.body(0, *key))).collect();
        self.is_revoked = false;
        if empty.contains(&NEWCOMER) && !self.members.contains(&NEWCOMER) {
            self.members.push(NEWCOMER);
            self.cluster.start(NEWCOMER, &self.nodes());
        }
        self.empty.extend(empty);
        for node in self.nodes() {
            if empty.contains(&node) {
                self.cluster.wipe(node);
            } else if case.restarts_all || node == RETURNING {
                self.cluster.kill(node);
            } else {
                continue;
            }
            self.cluster.start(node, &self.nodes());
        }
        self.tell_members();
        self.connect_in_turn(case)?;
        match self.cluster.unready(RETURNING) {
            None => self.check_admission(),
            Some(why) => {
                self.check_refusal(&why)?;
                self.check_unchanged(&before)?;
                self.check_relayed(&bodies_before)
            }
        }
    }

    /// No member may show a deleted document, even for a moment. Only an empty one cannot know better.
    fn connect_in_turn(&mut self, case: &Case) -> TestCaseResult {
        let is_gone =
            |key: &u64| outcomes(&self.writes[key], self.deletes) == [None] && self.body(0, *key).is_none();
        let gone: Vec<u64> = self.writes.keys().copied().filter(is_gone).collect();
        for &EarlyLink { ends: (one, other), lead } in &case.early_links {
            self.cluster.connect(one, other);
            self.cluster.run_for(lead);
        }
        let (first, delay_ms) = case.first_contact;
        self.cluster.connect(RETURNING, first);
        for time in [ms(delay_ms), ms(5), ms(20), ms(100), secs(1), secs(SETTLING_SECS)] {
            self.cluster.run_for(time);
            for &node in self.members.iter().filter(|node| !self.empty.contains(node)) {
                let returned = gone.iter().find(|key| self.body(node, **key).is_some());
                prop_assert_eq!(returned, None, "n{} shows a deleted document", node);
            }
            self.cluster.connect_all();
        }
        Ok(())
    }

    /// The members show what follows from all writes of a document.
    fn check_merged(&self, key: u64) -> TestCaseResult {
        let allowed = outcomes(&self.writes[&key], self.deletes);
        let shown = self.body(0, key);
        let is_allowed = allowed.is_empty() || allowed.iter().any(|content| body(key, content) == shown);
        let shown = shown.map(|body| body.as_str().replace(&padding(key), ""));
        prop_assert!(is_allowed, "document {key} is {shown:?}, and not one of {allowed:?}");
        Ok(())
    }

    fn check_admission(&mut self) -> TestCaseResult {
        self.writes.keys().try_for_each(|key| self.check_merged(*key))?;
        // A later write may have got the replica admitted, but not the member that was refused with a copy of its documents.
        let is_left_out =
            |node: &u32| self.refused_copies.contains(node) && self.cluster.unready(*node).is_some();
        for node in self.nodes().into_iter().filter(|node| !is_left_out(node)) {
            prop_assert!(self.documents(node) == self.documents(0), "n{node} and n0 differ");
            prop_assert_eq!(self.cluster.unready(node), None);
        }
        let has_brought_writes = self.has_write(|write| write.is_offline);
        self.note(ADMITTED, has_brought_writes);
        self.note(ADMITTED_AFTER_FORGETTING, has_brought_writes && self.has_forgotten_deletions());
        self.note(ADMITTED_BESIDE_NEWCOMER, has_brought_writes && self.members.contains(&NEWCOMER));
        self.note(ADMITTED_BESIDE_EMPTY, has_brought_writes && !self.empty.is_empty());
        Ok(())
    }

    fn check_refusal(&mut self, why: &str) -> TestCaseResult {
        prop_assert!(why.contains("seedbed docs compare"), "{why}");
        let has_removed_field = self.has_write(|write| matches!(write.edit, Edit::Remove(_)));
        prop_assert!(
            self.has_write(|write| write.is_offline),
            "a replica without unsynced writes is refused"
        );
        prop_assert!(
            has_removed_field || self.has_forgotten_deletions(),
            "it is refused, and nothing is forgotten"
        );
        let reply = self.cluster.ask(RETURNING, command(0, Edit::Put, 0));
        prop_assert!(matches!(reply, Reply::Refused(_)), "{reply:?}");
        self.note(REFUSED_FOR_DELETIONS, !has_removed_field);
        self.note(REFUSED_FOR_FIELDS, !self.has_forgotten_deletions());
        Ok(())
    }

    /// An empty member can relay documents of the refused replica that are decidable. Without one, nothing passes.
    fn check_unchanged(&self, before: &BTreeMap<u32, Vec<(DocumentId, DocumentState)>>) -> TestCaseResult {
        for (&node, documents) in before.iter().filter(|_| self.empty.is_empty()) {
            prop_assert!(self.documents(node) == *documents, "the documents of n{node} have changed");
        }
        Ok(())
    }

    /// After a refusal, each document is as before or fully merged, and all members that are ready agree.
    fn check_relayed(&mut self, before: &BTreeMap<u64, Option<Json>>) -> TestCaseResult {
        for (&key, _) in before.iter().filter(|(key, body)| self.body(0, **key) != **body) {
            self.check_merged(key)?;
        }
        if self.empty.iter().any(|node| self.cluster.unready(*node).is_some()) {
            // A member that refuses all others is ready without a sync only after a minute.
            self.cluster.run_for(secs(60));
        }
        for node in self.members.clone() {
            let was_empty = self.empty.contains(&node);
            if let Some(why) = self.cluster.unready(node) {
                prop_assert!(was_empty && why.contains("seedbed docs compare"), "n{node}: {why}");
                self.refused_copies.push(node);
                self.note(REFUSED_WITH_EMPTY, true);
            } else {
                prop_assert!(self.documents(node) == self.documents(0), "n{node} and n0 differ");
                self.note(REFUSED_BESIDE_EMPTY, was_empty);
            }
        }
        Ok(())
    }

    fn has_write(&self, is_wanted: impl Fn(&Write) -> bool) -> bool {
        self.writes.values().flatten().any(is_wanted)
    }

    fn has_forgotten_deletions(&self) -> bool {
        self.writes.values().flatten().filter(|write| write.edit == Edit::Delete).count()
            > DELETIONS_MAX as usize
    }

    fn note(&mut self, situation: &'static str, has_occurred: bool) {
        self.situations.extend(has_occurred.then_some(situation));
    }

    fn body(&self, node: u32, key: u64) -> Option<Json> {
        self.cluster.store(node).get(COLLECTION, DocumentId::numbered(key)).ok().map(|found| found.body())
    }

    /// Without tombstones, which may go at any time.
    fn documents(&self, node: u32) -> Vec<(DocumentId, DocumentState)> {
        let alive = self.cluster.store(node).entries(COLLECTION).filter(|(_, state)| state.is_alive());
        alive.map(|(id, state)| (id, state.clone())).collect()
    }
}

fn command(key: u64, edit: Edit, value: u64) -> Command {
    let (collection, id, expected) = (COLLECTION.parse().unwrap(), DocumentId::numbered(key), None);
    let patch = |field, value: &str| Json::parse(&format!(r#"{{"{field}":{value}}}"#)).unwrap();
    match edit {
        Edit::Put => {
            let document = body(key, &Some([("a", value), ("b", value)].into())).unwrap();
            Command::PutDocument { collection, id, document, expected }
        }
        Edit::Set(field) => {
            Command::UpdateDocument { collection, id, patch: patch(field, &value.to_string()), expected }
        }
        Edit::Remove(field) => {
            Command::UpdateDocument { collection, id, patch: patch(field, "null"), expected }
        }
        Edit::Delete => Command::DeleteDocument { collection, id, expected },
    }
}

fn body(key: u64, content: &Content) -> Option<Json> {
    let fields: Vec<String> =
        content.as_ref()?.iter().map(|(field, value)| format!(r#","{field}":{value}"#)).collect();
    let (id, fields, padding) = (DocumentId::numbered(key), fields.concat(), padding(key));
    Some(Json::parse(&format!(r#"{{"_id":"{id}"{fields},"padding":"{padding}"}}"#)).unwrap())
}

fn padding(key: u64) -> String {
    "~".repeat(if LARGE.contains(&key) { LARGE_BYTES } else { 1 })
}

/// `SOAK_SEED=690232448` found this: the returning replica lent a borrowed horizon to an empty member, which then trusted it.
#[test]
fn a_returning_replica_lends_no_horizon() {
    let link = |ends, micros| EarlyLink { ends, lead: Duration::from_micros(micros) };
    let case = Case {
        seed: 7_210_457_774_580_474_418,
        deletes: Deletes::Win,
        has_old_deletions: false,
        while_cut_off: vec![Step::CatchUp(6_350)],
        while_revoked: vec![Step::DeleteLatest, Step::Join, Step::Churn, Step::DeleteLatest],
        restarts_all: true,
        first_contact: (0, 1_969),
        empty: vec![WIPED, NEWCOMER],
        early_links: vec![
            link((2, 2), 4_797),
            link((1, 0), 9_534),
            link((1, 2), 1_548_980),
            link((0, 0), 23_837),
        ],
        after_refusal: None,
    };
    Run::through(&case).unwrap();
}
