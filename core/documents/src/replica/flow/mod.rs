//! Flow control: keeps the queue to each member short, and tells a narrow link from a lost message.
//!
//! It uses two messages:
//!
//! - The answer to a *probe* tells the [`Channel`] that the bytes before it have left the link.
//! - An *announcement* precedes a long message, so that the receiver knows why it hears nothing.
//!
//! Short messages need neither, unless an answer is overdue.

pub(super) mod channel;

use seedbed_contract::{Context, NodeId, Time, Wire};

use super::{Message, Replica};
use channel::{Channel, LONG, MarkNumber, Position};

impl Replica {
    pub(super) fn channel(&mut self, member: NodeId) -> &mut Channel {
        self.channels.entry(member).or_default()
    }

    /// Most members of a large cluster only ever tell their clocks. An ordinary message leaves a new channel as it is, so it makes none.
    pub(super) fn note_received(&mut self, from: NodeId, is_announcement: bool, now: Time) {
        if is_announcement {
            self.channel(from).on_message(true, now);
        } else if let Some(channel) = self.channels.get_mut(&from) {
            channel.on_message(false, now);
        }
    }

    /// Sends a message that may be long, and returns its end.
    pub(super) fn transmit(&mut self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) -> Position {
        let bytes = message.size();
        if bytes >= LONG {
            // Otherwise, the loss of an earlier mark would look like silence until this message has arrived.
            if !self.channel(to).is_moving(cx.now) {
                self.send_probe(to, cx);
            }
            self.send_when_durable(to, Message::Announcement, cx);
        }
        // A blocked message counts as lost, so whatever waits for it is repeated.
        let is_blocked = self.reviews.block(to, &message);
        let channel = self.channel(to);
        let end = channel.note_sent(bytes);
        if matches!(message, Message::Push { .. } | Message::Keep { .. }) {
            channel.writes_end = end;
        }
        if let Message::Keep { write, .. } = &message {
            channel.mark(write.mark, bytes, cx.now);
        }
        let needs_mark = channel.needs_mark();
        if !is_blocked {
            self.send_when_durable(to, message, cx);
        }
        if needs_mark {
            self.send_probe(to, cx);
        }
        end
    }

    /// Asks a member whether the link has become free, unless that was asked a moment ago.
    pub(super) fn probe(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        if self.channel(member).take_probe_turn(cx.now) {
            self.send_probe(member, cx);
        }
    }

    pub(super) fn send_probe(&mut self, to: NodeId, cx: &mut Context<'_, Self>) {
        let number = self.next_mark();
        self.channel(to).mark(number, 0, cx.now);
        self.send_when_durable(to, Message::LinkProbe { mark: number }, cx);
    }

    /// The numbers of each life begin at a random place, so that a late answer to an earlier life confirms nothing.
    pub(super) fn next_mark(&mut self) -> MarkNumber {
        self.marks += 1;
        (u64::from(self.store.writer().life()) << u32::BITS).wrapping_add(self.marks)
    }

    /// Handles the answer to a probe, or to the copy of a write, and uses the room that it makes.
    pub(super) fn on_kept(&mut self, from: NodeId, number: MarkNumber, cx: &mut Context<'_, Self>) {
        self.channel(from).on_answer(number, cx.now);
        self.confirm_part(from, number, cx);
        self.send_parts(from, cx);
        self.repeat_lost_request(from, cx);
        self.catch_up(from, cx);
    }

    /// Begins sessions for the writes that a member did not get for lack of room. A session sends only the latest state of each
    /// document, and waits for the link by itself.
    pub(super) fn catch_up(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        let Some(channel) = self.channels.get_mut(&member) else { return };
        if channel.backlog().behind.is_empty()
            || !channel.has_room_for_push(cx.now)
            || cx.now < self.holds_off_until
        {
            return;
        }
        for collection in std::mem::take(&mut channel.backlog_mut().behind) {
            // A running session has compared the collection before these writes.
            if self.has_session(member, &collection) {
                self.channel(member).backlog_mut().behind.insert(collection);
            } else {
                self.ask_soon(member, collection);
            }
        }
        self.open_next(cx);
    }
}
