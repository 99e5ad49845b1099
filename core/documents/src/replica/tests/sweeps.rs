//! Sweeps, which follow sessions that keep breaking off.

use super::*;

/// B gets the first message of two sessions of A, and nothing else arrives.
fn break_two_sessions(net: &mut Net) {
    for _ in 0..2 {
        net.sync_through(A, B, &mut |from, message| (from == A).then_some(message));
        net.let_sessions_time_out();
    }
}

impl Net {
    /// Lets the sweeps between A and B run for a while, over a link that loses what `is_lost` says.
    pub(super) fn sweep(&mut self, mut is_lost: impl FnMut(&Message) -> bool) {
        for (node, member) in [(B, A), (A, B)].repeat(200) {
            self.step(node, Input::Timer { timer: Timer::Sweep(NodeId(member as u32)) });
            self.deliver(&mut |_, message| (!is_lost(&message)).then_some(message));
        }
    }
}

/// Each replica has 20 documents that the other one lacks.
fn apart() -> Net {
    let mut net = Net::new(2, &parameters(Method::Digest));
    (0..40).for_each(|id| net.put(id as usize % 2, id, &format!(r#"{{"text":"{}"}}"#, "x".repeat(400))));
    net
}

fn has_all(net: &Net) -> bool {
    (0..40).all(|id| net.holds(A, id) && net.holds(B, id))
}

#[test]
fn documents_that_are_too_long_for_the_link_hold_up_no_others() {
    let long = format!(r#"{{"text":"{}"}}"#, "x".repeat(5_000));
    let mut net = Net::new(2, &parameters(Method::Digest));
    net.put(A, 100, &long);
    net.put(B, 101, &long);
    (0..40).for_each(|id| net.put(id as usize % 2, id, "{}"));
    break_two_sessions(&mut net);
    net.sweep(|message| message.size() > 600);
    assert!(has_all(&net) && !net.holds(B, 100) && !net.holds(A, 101));
    assert!(!net.nodes[B].sweeps.is_own(NodeId(A as u32), &name()), "sessions get another chance");
}

#[test]
fn a_sweep_waits_until_all_members_know_its_messages() {
    for version in [6, 7] {
        let mut net = apart();
        net.version = version;
        break_two_sessions(&mut net);
        net.sweep(|_| false);
        assert_eq!(has_all(&net), version == 7);
    }
}

#[test]
fn a_member_with_a_full_disk_ends_the_sweep() {
    let mut net = apart();
    break_two_sessions(&mut net);
    assert!(net.nodes[B].sweeps.is_own(NodeId(A as u32), &name()));
    net.refuse(A, |net| net.put(A, 100, "{}"));
    net.sweep(|_| false);
    assert!(!net.nodes[B].sweeps.is_own(NodeId(A as u32), &name()) && !net.holds(B, 100));
}
