//! Carries out the effects of a step, in order. Messages and replies that promise something wait for the
//! disk.

use seedbed_contract::{
    Blob, BlobId, BlobInput, CommandId, Effect, Life, NodeId, Protocol, Purpose, Tag, Wire, frame,
};

use super::outgoing::Parcel;
use super::{Body, NOBODY, Other, World};
use crate::disk::{DiskCompletion, DurableEffect, GatedEffect, GatedTimer, record_size};
use crate::network::{Fate, Passage, labelled};
use crate::watch::{Drop, Watch};

/// The number of bits for a message's place within its step. A message's ordinal is its step and that place. So it needs no
/// counter in the state of its node, and stays the same while the message waits for the disk.
pub(super) const SENDS_BITS: u32 = 24;

/// Where a node's log stands while its effects are carried out.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Log {
    /// Every write is on disk: promises go at once.
    Durable,
    /// Promises wait for the disk.
    Underway,
    /// The disk has refused a record: what was to follow it does not happen.
    Refused,
}

/// When the disk syncs a record.
#[derive(Clone, Copy)]
enum Syncing {
    AtOnce,
    OnRequest,
}

impl<P: Protocol> World<P> {
    #[inline]
    pub(super) fn carry_out(&mut self, node: NodeId, step: u64, watch: &mut impl Watch<P>) {
        self.carry_out_rest(node, step, step << SENDS_BITS, watch);
    }

    /// Carries out the effects that are left of a step. `ordinal` is that of its next message.
    #[inline(never)]
    // Names an effect that the last arm would take.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub(super) fn carry_out_rest(
        &mut self,
        node: NodeId,
        step: u64,
        mut ordinal: u64,
        watch: &mut impl Watch<P>,
    ) {
        let mut timers_set = 0;
        let mut log = self.log(node);
        while let Some(effect) = self.effects.pop_front() {
            match effect {
                Effect::Send { to, durable, message, blob } => {
                    match if durable { log } else { Log::Durable } {
                        Log::Durable => self.transmit(node, to, ordinal, message, blob, watch),
                        Log::Underway => self.gate(node, DurableEffect::Send { to, ordinal, message, blob }),
                        Log::Refused => {}
                    }
                    ordinal += 1;
                }
                Effect::SetAfterSync { timer } => self.set_after_sync(node, timer, log),
                Effect::SetTimer { timer, after } => {
                    if log != Log::Durable {
                        self.cancel_after_sync(node, timer);
                    }
                    let mut deadline = self.now.saturating_add(self.world_time(node, after));
                    if self.modes.timers_are_late {
                        deadline = deadline.saturating_add(self.lateness(node, step, timers_set));
                        timers_set += 1;
                    }
                    self.set_timer(node, timer, deadline);
                }
                Effect::CancelTimer { timer } => {
                    if log != Log::Durable {
                        self.cancel_after_sync(node, timer);
                    }
                    self.slot(node).timers.cancel(timer);
                }
                Effect::Notify { notice } => {
                    self.digest.fold(self.now, u64::from(node.0));
                    self.digest.encode(&notice);
                    watch.notice(self, node, &notice);
                    if self.job_demands.is_some_and(|demands| (demands.is_withdrawal)(&notice)) {
                        self.withdraw_jobs(node);
                        self.withdraw_streams(node, watch);
                    }
                }
                Effect::Reply { id, durable, reply } => match if durable { log } else { Log::Durable } {
                    Log::Durable => self.answer(node, id, &reply, watch),
                    Log::Underway => self.gate(node, DurableEffect::Reply { id, reply }),
                    Log::Refused => {}
                },
                Effect::Persist { .. } | Effect::Write { .. } | Effect::Sync | Effect::Checkpoint { .. }
                    if log == Log::Refused => {}
                Effect::Persist { tag, record } => log = self.append(node, tag, record, Syncing::AtOnce, log),
                Effect::Write { part, record } => {
                    log = self.append(node, part, record, Syncing::OnRequest, log)
                }
                Effect::Sync => {
                    self.disk(node).sync_all();
                    self.commit_if_instant(node);
                    log = self.log(node);
                }
                Effect::Checkpoint { tag, records } => {
                    self.usage.note_disk();
                    let now = self.now;
                    self.disk(node).write_back(now);
                    self.disk(node).replace(tag, records);
                    self.commit_if_instant(node);
                    log = self.log(node);
                }
                Effect::StoreBlob { tag, blob } => {
                    let id = blob.id();
                    self.store_blob(node, tag, blob);
                    watch.blob_changed(self, node, id);
                }
                Effect::LoadBlob { tag, id } => self.load_blob(node, tag, id),
                Effect::DropBlob { id } => {
                    self.disk(node).drop_blob(id);
                    watch.blob_changed(self, node, id);
                }
                Effect::Run { job } => self.run_job(node, job),
                Effect::Halt { reason } => return self.halt(node, &reason, watch),
                _ => unreachable!("the engine knows each effect"),
            }
        }
        if log != Log::Durable {
            self.begin_sync(node);
        }
    }

    /// Appends a record, and returns where the log stands afterwards.
    fn append(&mut self, node: NodeId, part: Tag, record: P::Record, syncing: Syncing, before: Log) -> Log {
        if P::is_lazy(&record) {
            self.persist_lazily(node, part, record);
            before
        } else if self.persist(node, part, record, syncing) {
            self.log(node)
        } else {
            Log::Refused
        }
    }

    #[inline(never)]
    pub(super) fn set_timer(&mut self, node: NodeId, timer: P::Timer, deadline: u64) {
        if let Some(index) = self.slot(node).timers.set(timer, deadline) {
            self.push(deadline.min(u64::MAX - 1), node, NOBODY, Body::Timer { index });
        }
    }

    #[cold]
    fn set_after_sync(&mut self, node: NodeId, timer: P::Timer, log: Log) {
        self.cancel_after_sync(node, timer);
        self.slot(node).timers.cancel(timer);
        match log {
            Log::Durable => self.set_timer(node, timer, self.now),
            Log::Underway => self.gate_timer(node, timer),
            Log::Refused => {}
        }
    }

    /// Lets a timer wait for all writes so far.
    pub(super) fn gate_timer(&mut self, node: NodeId, timer: P::Timer) {
        let needs = self.disk(node).written;
        self.rare(node).gated_timers.push_back(GatedTimer { needs, timer });
    }

    /// Fires the timers whose writes are durable.
    pub(super) fn release_timers(&mut self, node: NodeId) {
        let (_, durable) = self.writes(node);
        while let Some(gated) = self.rare(node).gated_timers.pop_front_if(|gated| gated.needs <= durable) {
            self.set_timer(node, gated.timer, self.now);
        }
    }

    #[inline(never)]
    pub(super) fn cancel_after_sync(&mut self, node: NodeId, timer: P::Timer) {
        self.rare(node).gated_timers.retain(|gated| gated.timer != timer);
    }

    #[cold]
    fn lateness(&self, node: NodeId, step: u64, nth: u64) -> u64 {
        let life = self.slots[node.0 as usize].life;
        self.setup.clocks.lateness(&self.keys, node, life, step, nth)
    }

    #[inline(always)]
    fn log(&self, node: NodeId) -> Log {
        match self.rare_of(node).and_then(|rare| rare.disk.as_ref()) {
            Some(disk) if disk.durable < disk.written => Log::Underway,
            _ => Log::Durable,
        }
    }

    pub(super) fn gate(&mut self, node: NodeId, effect: DurableEffect<P>) {
        let rare = self.rare(node);
        let needs = rare.disk.as_mut().map_or(0, |disk| {
            disk.is_inherited = false;
            disk.written
        });
        rare.gated.push_back(GatedEffect { needs, effect });
    }

    pub(super) fn answer(
        &mut self,
        node: NodeId,
        id: CommandId,
        reply: &P::Reply,
        watch: &mut impl Watch<P>,
    ) {
        self.digest.fold(self.now ^ id.0, u64::from(node.0));
        self.digest.encode(reply);
        watch.reply(self, node, id, reply);
    }

    /// Sends the messages and replies that waited for writes that are durable now.
    pub(super) fn release_gated(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let durable = self.rare_of(node).and_then(|rare| rare.disk.as_ref()).map_or(0, |disk| disk.durable);
        while let Some(gated) = self.rare(node).gated.pop_front_if(|gated| gated.needs <= durable) {
            match gated.effect {
                DurableEffect::Send { to, ordinal, message, blob } => {
                    self.transmit(node, to, ordinal, message, blob, watch);
                }
                DurableEffect::Reply { id, reply } => self.answer(node, id, &reply, watch),
            }
        }
        self.release_timers(node);
    }

    /// Sends a message from its node.
    #[inline(always)]
    pub(super) fn transmit(
        &mut self,
        from: NodeId,
        to: NodeId,
        ordinal: u64,
        message: P::Message,
        blob: Option<Blob>,
        watch: &mut impl Watch<P>,
    ) {
        let stream = message.stream();
        if stream.is_some_and(|stream| self.is_redundant(from, to, &message, stream)) {
            return;
        }
        self.traffic.sent += 1;
        watch.next_message(&message, self.identity(from), blob.as_ref());
        watch.sent(self, from, to, ordinal, &message);
        if to.0 >= self.setup.nodes {
            return self.drop_message(from, to, Drop::Lost, watch);
        }
        let at = self.now;
        let life = self.slots[from.0 as usize].life;
        let roll = self.keys.roll(Purpose::Network);
        let draw = roll.at(u64::from(from.0) << 32 | u64::from(life), ordinal);
        if self.network.has_fast_path() && !self.modes.is_wire && blob.is_none() && stream.is_none() {
            match self.network.fast_path(roll, draw, from, to) {
                Some(delay) => self.push(at.saturating_add(delay), to, from.0, Body::Message { message }),
                None => self.drop_message(from, to, Drop::Lost, watch),
            }
        } else {
            let size = self.size(from, to, &message, blob.as_ref());
            let passage = Passage { from, to, life, ordinal, at, lane: message.lane(), size };
            let tampering = self.tampering(from, to);
            let parcel = Parcel { draw, passage, tampering, message, blob };
            match stream {
                Some(stream) => self.open_stream(parcel, stream, watch),
                None => self.transmit_roughly(parcel, watch),
            }
        }
    }

    /// The size of a frame, where it matters.
    #[cold]
    fn size(&self, from: NodeId, to: NodeId, message: &P::Message, blob: Option<&Blob>) -> u64 {
        if !self.is_preloading && self.network.measures_size(from, to) {
            message.size().saturating_add(frame::HEADER_SIZE as u64 + blob.map_or(0, Blob::length))
        } else {
            0
        }
    }

    #[cold]
    fn transmit_roughly(&mut self, parcel: Parcel<P::Message>, watch: &mut impl Watch<P>) {
        let Passage { from, to, life, ordinal, .. } = parcel.passage;
        // Twins share the bandwidth and the traffic of their identity.
        let sender = self.identity(from);
        let blob = parcel.blob.as_ref();
        self.network.count((from, to), (life, ordinal), &labelled(&parcel.message, sender, blob));
        if let Some(meter) = self.network.meter_mut() {
            meter.count(&Passage { from: sender, ..parcel.passage }, parcel.message.kind(sender, blob));
        }
        if let Some(outgoing) = self.outgoing.as_mut().filter(|_| self.network.needs_access(sender, to)) {
            outgoing.begin(sender, parcel);
            self.set_transfer_alarm();
        } else {
            self.pass_links(parcel, |world, passage, why| {
                world.drop_message(passage.from, passage.to, why, watch)
            });
        }
    }

    /// Passes a message over the link to its receiver, and a copy over that to the receiver's twin. `lose` hears of each that gets lost.
    pub(super) fn pass_links(
        &mut self,
        parcel: Parcel<P::Message>,
        mut lose: impl FnMut(&mut Self, &Passage, Drop),
    ) {
        let Some(twin) = self.twin_of(parcel.passage.to) else { return self.pass_link(parcel, &mut lose) };
        self.traffic.duplicated += 1;
        let draw = self.keys.roll(Purpose::Network).at(parcel.draw, twin.0.into());
        let copy = Parcel { draw, passage: Passage { to: twin, ..parcel.passage }, ..parcel.clone() };
        self.pass_link(parcel, &mut lose);
        self.pass_link(copy, &mut lose);
    }

    fn pass_link(&mut self, parcel: Parcel<P::Message>, lose: &mut dyn FnMut(&mut Self, &Passage, Drop)) {
        let Parcel { draw, passage, tampering, message, blob } = parcel;
        if self.outgoing.is_some()
            && self.network.link(self.identity(passage.from), self.identity(passage.to)).bandwidth.is_some()
        {
            self.delay_streams(&passage);
        }
        match self.network.send(self.keys.roll(Purpose::Network), draw, passage) {
            Ok(fate) => self.push_packed(passage, tampering.applied_to(fate), message, blob),
            Err(why) => lose(self, &passage, why),
        }
    }

    /// Queues the arrival of a message: once or twice, perhaps damaged, perhaps with a blob.
    pub(super) fn push_packed(
        &mut self,
        passage: Passage,
        fate: Fate,
        message: P::Message,
        blob: Option<Blob>,
    ) {
        let Passage { from, to, at, .. } = passage;
        if let Some(delay) = fate.again {
            self.traffic.duplicated += 1;
            let body = self.packed(&passage, message.clone(), blob.clone(), false);
            self.push(at.saturating_add(delay), to, from.0, body);
        }
        let body = self.packed(&passage, message, blob, fate.is_damaged);
        self.push(at.saturating_add(fate.delay), to, from.0, body);
    }

    /// A message as it travels: encoded in wire mode. What carries frames finds any damage to them, so that
    /// nothing arrives of one that is damaged but an empty frame, which the codec refuses.
    fn packed(
        &self,
        passage: &Passage,
        message: P::Message,
        blob: Option<Blob>,
        is_damaged: bool,
    ) -> Body<P> {
        if !is_damaged && !self.modes.is_wire {
            return match blob {
                None => Body::Message { message },
                Some(blob) => Body::Other(Box::new(Other::MessageWithBlob { message, blob })),
            };
        }
        let header = frame::Header { protocol: 0, life: Life(passage.life.into()), ordinal: passage.ordinal };
        let mut bytes = Vec::new();
        if !is_damaged {
            // What cannot be framed leaves nothing, either.
            let _ = frame::encode(header, &message, &mut bytes);
        }
        Body::Other(Box::new(Other::Frame { bytes, blob }))
    }

    pub(super) fn disk(&mut self, node: NodeId) -> &mut crate::disk::Disk<P::Record> {
        let drops_durable_records = self.drops_durable_records;
        self.rare(node).disk.get_or_insert_with(|| crate::disk::Disk::new(drops_durable_records))
    }

    /// Appends to the log. False if the disk refused it; the node is told before it takes anything else.
    fn persist(&mut self, node: NodeId, tag: Tag, record: P::Record, syncing: Syncing) -> bool {
        self.usage.note_disk();
        let setup = self.setup.clone();
        let measures = setup.disk.capacity.is_some() || setup.disk.throughput.is_some();
        let bytes = if measures { record_size(&record) } else { 0 };
        let (now, life) = (self.now, self.slots[node.0 as usize].life);
        let disk = self.disk(node);
        if !disk.has_room(bytes, &setup.disk) {
            self.rare(node).held.refused = true;
            self.other(now, node, Other::Full { life, record });
            return false;
        }
        disk.write_back(now);
        match syncing {
            Syncing::OnRequest => disk.append_unsynced(tag, record, bytes),
            Syncing::AtOnce => disk.append(tag, record, bytes),
        }
        disk.busy_until = disk.free_at(now).saturating_add(setup.disk.transfer(bytes));
        self.commit_if_instant(node);
        true
    }

    pub(super) fn persist_lazily(&mut self, node: NodeId, tag: Tag, record: P::Record) {
        self.usage.note_disk();
        let bytes = if self.setup.disk.capacity.is_some() { record_size(&record) } else { 0 };
        let now = self.now;
        self.disk(node).append_lazily(tag, record, bytes, now);
    }

    fn commit_if_instant(&mut self, node: NodeId) {
        let is_instant = self.setup.disk.is_instant();
        let measures = self.setup.disk.capacity.is_some();
        let now = self.now;
        let disk = self.disk(node);
        // A stalled disk is not instant, whatever its model.
        if is_instant
            && !disk.is_inherited
            && disk.stalled_until <= now
            && !disk.fails_next
            && disk.syncing.is_none()
        {
            disk.commit(disk.written, measures);
        }
    }

    /// Begins a sync of all that was written, unless one runs or there is nothing.
    pub(super) fn begin_sync(&mut self, node: NodeId) {
        let disk = self.rare_of(node).and_then(|rare| rare.disk.as_ref());
        if !disk.is_some_and(|disk| disk.has_unsynced() && !disk.is_inherited && disk.syncing.is_none()) {
            return;
        }
        let model = self.setup.clone();
        let (now, life) = (self.now, self.slots[node.0 as usize].life);
        let roll = self.keys.roll(Purpose::Disk).clone();
        let rare = self.rare(node);
        let disk = rare.disk.get_or_insert_default();
        disk.operations += 1;
        let draw = roll.at(u64::from(node.0), disk.operations);
        let write = model.disk.write.as_ref().map_or(0, |distribution| distribution.draw(draw));
        let sync = model.disk.sync.as_ref().map_or(0, |distribution| distribution.draw(roll.next(draw)));
        let fails = disk.fails_next || roll.next(!draw) < model.disk.sync_error;
        disk.fails_next = false;
        disk.busy_until = disk.free_at(now).saturating_add(write).saturating_add(sync);
        let (done, upto) = (disk.busy_until, disk.written);
        disk.syncing = Some(upto);
        rare.held.syncing = model.disk.is_blocking;
        self.other(done, node, Other::Disk { life, done: DiskCompletion::Sync { upto, fails } });
    }

    pub(super) fn store_blob(&mut self, node: NodeId, tag: Tag, blob: Blob) {
        self.usage.note_disk();
        let setup = self.setup.clone();
        let life = self.slots[node.0 as usize].life;
        let id = blob.id();
        let disk = self.disk(node);
        let more = if disk.blobs.contains_key(&id) { 0 } else { blob.length() };
        if !disk.has_room(more, &setup.disk) {
            let news = BlobInput::Refused { tag, id };
            return self.other(self.now, node, Other::Blob { life, news });
        }
        let done = DiskCompletion::Store { tag, id, write: self.disk(node).put_blob(&blob) };
        let at = self.device(node, blob.length(), true);
        self.other(at, node, Other::Disk { life, done });
    }

    pub(super) fn load_blob(&mut self, node: NodeId, tag: Tag, id: BlobId) {
        self.usage.note_disk();
        let life = self.slots[node.0 as usize].life;
        let (news, length) = match self.disk(node).blobs.get(&id) {
            None => (BlobInput::Missing { tag, id }, 0),
            Some(stored) if stored.is_damaged => (BlobInput::Damaged { tag, id }, stored.blob.length()),
            Some(stored) => (BlobInput::Loaded { tag, blob: stored.blob.clone() }, stored.blob.length()),
        };
        let at = self.device(node, length, false);
        self.other(at, node, Other::Disk { life, done: DiskCompletion::Load(news) });
    }

    /// Handles work that the disk has completed, which shows once no stall holds it back.
    pub(super) fn disk_did(&mut self, node: NodeId, done: DiskCompletion, watch: &mut impl Watch<P>) {
        let now = self.now;
        let disk = self.disk(node);
        if disk.stalled_until > now || !disk.stalled.is_empty() {
            return disk.stalled.push(done);
        }
        self.finish_operation(node, done, watch);
    }

    /// Ends a stall of the disk, unless another one lasts longer.
    pub(super) fn unstall(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let now = self.now;
        let disk = self.disk(node);
        if disk.stalled_until > now {
            return;
        }
        for done in std::mem::take(&mut disk.stalled) {
            if self.slots[node.0 as usize].is_up {
                self.finish_operation(node, done, watch);
            }
        }
    }

    fn finish_operation(&mut self, node: NodeId, done: DiskCompletion, watch: &mut impl Watch<P>) {
        let news = match done {
            DiskCompletion::Sync { upto, fails } => return self.synced(node, upto, fails, watch),
            DiskCompletion::Store { tag, id, write } => {
                self.disk(node).keep_blob(id, write);
                watch.blob_changed(self, node, id);
                BlobInput::Stored { tag, id }
            }
            DiskCompletion::Load(news) => news,
        };
        // An input like any other: it waits if the node is held.
        let life = self.slots[node.0 as usize].life;
        self.other(self.now, node, Other::Blob { life, news });
    }

    /// Uses the disk for `bytes` bytes; gives the time at which it is done.
    fn device(&mut self, node: NodeId, bytes: u64, syncs: bool) -> u64 {
        let setup = self.setup.clone();
        let now = self.now;
        let roll = self.keys.roll(Purpose::Disk).clone();
        let disk = self.disk(node);
        disk.operations += 1;
        let draw = roll.at(u64::from(node.0), disk.operations);
        let write = setup.disk.write.as_ref().map_or(0, |distribution| distribution.draw(draw));
        let sync = setup
            .disk
            .sync
            .as_ref()
            .filter(|_| syncs)
            .map_or(0, |distribution| distribution.draw(roll.next(draw)));
        let span = write.saturating_add(sync).saturating_add(setup.disk.transfer(bytes));
        disk.busy_until = disk.free_at(now).saturating_add(span);
        disk.busy_until
    }
}
