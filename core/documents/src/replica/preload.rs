//! Creates the collections and documents that a scenario has from the start.

use seedbed_contract::{Context, Json, NodeId};

use super::forge::cancelling;
use super::{Replica, SyncIndex};
use crate::document::WriteContext;
use crate::store::Change;
use crate::{CollectionState, Deletes, DocumentId, DocumentState, Name, Schema, Stamp, Writer};

/// The number of bits in a stamp below the milliseconds.
const COUNTER_BITS: u32 = 16;

impl Replica {
    /// Creates the collections and documents of the parameters. Every replica creates the same ones, so they
    /// need no sync. A later life finds them on its disk.
    pub(super) fn preload(&mut self, cx: &mut Context<'_, Self>) {
        let parameters = &self.config.parameters;
        let deletes = if parameters.updates_win { Deletes::YieldToUpdates } else { Deletes::Win };
        let Ok(schema) = Schema::new(deletes, []) else { return };
        let names: Vec<Name> = parameters.collections.iter().filter_map(|name| name.parse().ok()).collect();
        for name in &names {
            let created = Some((Stamp { time: 1, writer: Writer::default() }, schema.clone()));
            let state = CollectionState { epoch: Stamp::ZERO, created };
            // Fails only if the clock is before 1970.
            let _ = self.apply(&Change::Collection { name: name.clone(), state }, cx);
        }
        self.catalogue = self.fingerprint();
        let nobody = Writer::first(NodeId(self.config.nodes));
        let is_done = |index: &SyncIndex| index.confirmed.time(nobody) > 0;
        let name = names.first().filter(|name| !self.indexes.get(*name).is_some_and(is_done));
        if let Some(name) =
            name.filter(|_| self.config.parameters.preload + self.config.parameters.differ > 0)
        {
            self.preload_documents(name, &schema, cx);
        }
    }

    fn preload_documents(&mut self, name: &Name, schema: &Schema, cx: &mut Context<'_, Self>) {
        let parameters = self.config.parameters.clone();
        let (common, own) = (parameters.preload, parameters.differ);
        let all = common + own;
        // The common documents have an additional writer, of which every replica has all writes.
        let nobody = Writer::first(NodeId(self.config.nodes));
        let mine = Writer::first(self.me);
        let mut forged = Vec::new();
        let dots = self.body_of(".");
        for place in 0..all {
            // The replica's own documents come last, or are spread evenly.
            let before = |place: u64| place * own / all.max(1);
            let (is_own, nth) = if parameters.recent {
                (place >= common, place.saturating_sub(common))
            } else {
                (before(place + 1) > before(place), before(place))
            };
            let writer = Writer::first(NodeId((nth % u64::from(self.config.nodes.max(1))) as u32));
            if is_own && writer != mine {
                continue;
            }
            let stamp =
                Stamp { time: (place + 1) << COUNTER_BITS, writer: if is_own { writer } else { nobody } };
            if is_own && parameters.forged {
                forged.push((place, stamp));
            } else if let Some(state) = self.document(place, stamp, &dots, schema) {
                self.put_in_place(name, place, state, cx);
            }
        }
        self.forge(name, &forged, schema, cx);
        let time = all << COUNTER_BITS;
        self.claim(name, Stamp { time, writer: nobody });
        self.claim(name, Stamp { time, writer: mine });
        self.keep_knowledge(name, cx);
    }

    /// A body whose text repeats one letter.
    fn body_of(&self, letter: &str) -> Json {
        let text = letter.repeat(self.config.parameters.preload_bytes as usize);
        Json::parse(&format!("{{\"text\":\"{text}\"}}")).expect("the letter needs no escape")
    }

    fn document(&self, place: u64, stamp: Stamp, body: &Json, schema: &Schema) -> Option<DocumentState> {
        let (id, limits) = (DocumentId::numbered(place), *self.store.limits());
        DocumentState::put(None, body, &WriteContext { id, schema, limits: &limits, stamp, has_past: false })
            .ok()
    }

    fn put_in_place(&mut self, name: &Name, place: u64, state: DocumentState, cx: &mut Context<'_, Self>) {
        let (collection, id) = (name.clone(), DocumentId::numbered(place));
        let _ = self.apply(&Change::Document { collection, epoch: Stamp::ZERO, id, state }, cx);
    }

    /// Creates documents whose hashes cancel out by exclusive or. The text of each consists of dots or
    /// dashes, as required.
    fn forge(&mut self, name: &Name, places: &[(u64, Stamp)], schema: &Schema, cx: &mut Context<'_, Self>) {
        let Some(key) = self.indexes.get(name).map(|index| index.key) else { return };
        let form = |place, stamp, letter| self.document(place, stamp, &self.body_of(letter), schema);
        let forms: Vec<[DocumentState; 2]> = places
            .iter()
            .filter_map(|&(place, stamp)| Some([form(place, stamp, ".")?, form(place, stamp, "-")?]))
            .collect();
        let hash = |place, state: &DocumentState| key.hash(DocumentId::numbered(place), state.as_bytes());
        let hashes: Vec<[[u8; 32]; 2]> = places
            .iter()
            .zip(&forms)
            .map(|(&(place, _), forms)| forms.each_ref().map(|state| hash(place, state)))
            .collect();
        let chosen = cancelling(&hashes).unwrap_or_else(|| vec![false; hashes.len()]);
        for ((&(place, _), forms), second) in places.iter().zip(forms).zip(chosen) {
            let [dots, dashes] = forms;
            self.put_in_place(name, place, if second { dashes } else { dots }, cx);
        }
    }
}
