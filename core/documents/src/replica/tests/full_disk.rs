//! What a replica shows while its disk is full.

use super::*;
use crate::Schema;
use crate::store::Query;

impl Net {
    /// The disk of a node refuses all that it writes meanwhile.
    pub(super) fn refuse(&mut self, node: usize, act: impl FnOnce(&mut Self)) {
        let kept = self.logs[node].clone();
        act(self);
        let written = std::mem::replace(&mut self.logs[node], kept.clone());
        // A checkpoint has replaced the log.
        let record = written.strip_prefix(&kept[..]).unwrap_or(&written)[0].clone();
        self.step(node, Input::Full { record });
    }
}

/// The replies to all kinds of reads.
fn all_reads(net: &mut Net) -> Vec<Reply> {
    let collection = name();
    let gets = (1..6).map(|id| Command::GetDocument { collection: name(), id: DocumentId::numbered(id) });
    let others = [
        Command::ListCollections,
        Command::ReadSchema { collection: collection.clone() },
        Command::ReadCollection { collection: collection.clone(), query: Query::default() },
        Command::ReadChanges { collection, after: None, limit: 100 },
    ];
    gets.chain(others).map(|read| net.ask(A, read)).collect()
}

/// A has two documents and a removed tombstone. B has a later document, too.
fn filled(method: Method) -> Net {
    let mut net = Net::new(2, &parameters(method));
    (1..4).for_each(|id| net.put(A, id, r#"{"a":1}"#));
    net.delete(A, 3);
    for _ in 0..10 {
        net.round(A);
        net.round(B);
    }
    assert!(is_clean(&net) || method == Method::Overwrite);
    net.put(B, 4, "{}");
    net
}

#[test]
fn reads_lack_just_what_the_disk_has_refused() {
    let create = |net: &mut Net, collection| {
        net.ask(A, Command::CreateCollection { collection, schema: Schema::default() });
    };
    let changes: [&dyn Fn(&mut Net); 9] = [
        &|net| net.patch(A, 1, r#"{"a":2}"#),
        &|net| net.delete(A, 2),
        &|net| net.put(A, 3, "{}"),
        &|net| net.put(A, 5, "{}"),
        &|net| net.sync(A, B),
        &|net| net.with(A, Replica::checkpoint),
        &|net| net.with(A, |replica, cx| replica.keep_knowledge(&name(), cx)),
        &|net| create(net, "other".parse().unwrap()),
        &|net| {
            net.ask(A, Command::DeleteCollection { collection: name() });
            create(net, name());
            net.put(A, 1, "{}");
        },
    ];
    for method in [Method::Auto, Method::Overwrite] {
        for first_refused in 0..changes.len() {
            let mut net = filled(method);
            let (taken, refused) = changes.split_at(first_refused);
            taken.iter().for_each(|change| change(&mut net));
            let (before, kept) = (all_reads(&mut net), net.logs[A].clone());
            let mut first = None;
            for change in refused {
                change(&mut net);
                let written = net.logs[A].strip_prefix(&kept[..]).unwrap_or(&net.logs[A]);
                first = first.or(written.first().cloned());
            }
            let after = all_reads(&mut net);
            net.step(A, Input::Full { record: first.unwrap() });
            assert_eq!(all_reads(&mut net), before, "{method:?}, from change {first_refused} on");
            assert_eq!(net.try_patch(A, 1, "{}"), Reply::Refused(Refusal::NoRoom));

            // An attempt changes nothing until it has succeeded.
            let save = |net: &mut Net| net.step(A, Input::Timer { timer: Timer::Save });
            net.logs[A] = kept;
            net.refuse(A, save);
            save(&mut net);
            assert_eq!(all_reads(&mut net), before);
            net.step(A, Input::Timer { timer: Timer::Saved });
            assert_eq!(all_reads(&mut net), after);
        }
    }
}

#[test]
fn a_disk_that_hangs_for_long_before_it_refuses_a_change_leaves_nothing_to_read() {
    let mut net = filled(Method::Auto);
    net.refuse(A, |net| {
        net.patch(A, 1, r#"{"a":2}"#);
        for _ in 0..2 {
            net.pass(5_000_000_000);
            net.ask(A, Command::ListCollections);
        }
    });
    assert!(all_reads(&mut net).iter().all(|reply| *reply == Reply::Refused(Refusal::NoRoom)));
}
