//! Creates the collections and documents that a scenario has from the start.

use seedbed_contract::{Context, Json, NodeId};

use super::forge::cancelling;
use crate::document::WriteContext;
use crate::replica::{Parameters, Replica, SyncIndex};
use crate::store::Change;
use crate::{CollectionState, DocumentId, DocumentState, Name, Schema, Stamp, Writer};

/// The number of bits in a stamp below the milliseconds.
pub(crate) const COUNTER_BITS: u32 = 16;

/// Ends a secret into which a run has mixed its seed. It is not part of the key. The configuration has only public fields, so
/// it has no other place for this.
const SEEDED: char = '\0';

pub(crate) fn mix_in_seed(parameters: &mut Parameters, seed: u64) {
    parameters.secret += &format!("/{seed}{SEEDED}");
}

/// The part of the secret from which the keys of collections follow.
pub(crate) fn key_material(parameters: &Parameters) -> &str {
    parameters.secret.trim_end_matches(SEEDED)
}

/// For each preloaded document, whether only one replica has it. All replicas compute the same.
fn differing_places(parameters: &Parameters) -> Vec<bool> {
    let &Parameters { preload, differ, recent, ref secret, .. } = parameters;
    let all = preload + differ;
    if recent {
        return (0..all).map(|place| place >= preload).collect();
    }
    // A deployed cluster has no seed. Its recordings and its older members rely on even distances.
    if !secret.ends_with(SEEDED) {
        return (0..all).map(|place| (place + 1) * differ / all > place * differ / all).collect();
    }
    // The dice of a node would give each replica other places.
    let mut hasher = blake3::Hasher::new_derive_key("seedbed documents: places of differences");
    let mut draws = hasher.update(secret.as_bytes()).finalize_xof();
    // Floyd's sampling: all subsets are equally likely, with one draw for each member.
    let mut differs = vec![false; all as usize];
    for last in preload..all {
        let mut word = [0; 8];
        draws.fill(&mut word);
        let drawn = (u64::from_le_bytes(word) % (last + 1)) as usize;
        let place = if differs[drawn] { last as usize } else { drawn };
        differs[place] = true;
    }
    differs
}

impl Replica {
    /// Creates the collections and documents of the parameters. Every replica creates the same ones, so they
    /// need no sync. A later life finds them on its disk.
    pub(crate) fn preload(&mut self, cx: &mut Context<'_, Self>) {
        let parameters = &self.configuration().parameters;
        let Ok(schema) = Schema::new(parameters.deletes(), []) else { return };
        let names: Vec<Name> = parameters.collections.iter().filter_map(|name| name.parse().ok()).collect();
        for name in &names {
            let created = Some((Stamp { time: 1, writer: Writer::default() }, schema.clone()));
            let state = CollectionState { epoch: Stamp::ZERO, created };
            // Fails only if the clock is before 1970.
            let _ = self.apply(&Change::Collection { name: name.clone(), state }, cx);
        }
        self.catalogue = self.fingerprint();
        let nobody = Writer::first(NodeId(self.configuration().nodes));
        let is_done = |index: &SyncIndex| index.confirmed.time(nobody) > 0;
        let name = names.first().filter(|name| !self.indexes.get(*name).is_some_and(is_done));
        if let Some(name) = name
            .filter(|_| self.configuration().parameters.preload + self.configuration().parameters.differ > 0)
        {
            self.preload_documents(name, &schema, cx);
        }
    }

    fn preload_documents(&mut self, name: &Name, schema: &Schema, cx: &mut Context<'_, Self>) {
        let parameters = self.configuration().parameters.clone();
        let all = parameters.preload + parameters.differ;
        // The common documents have an additional writer, of which every replica has all writes.
        let nobody = Writer::first(NodeId(self.configuration().nodes));
        let mine = Writer::first(self.me);
        let mut forged = Vec::new();
        let dots = self.body_of(".");
        // All documents have the same body, so it is parsed once.
        let model = self.document(0, Stamp { time: 1, writer: nobody }, &dots, schema);
        let mut nth = 0;
        for (place, is_own) in (0..all).zip(differing_places(&parameters)) {
            let writer = Writer::first(NodeId((nth % u64::from(self.configuration().nodes.max(1))) as u32));
            nth += u64::from(is_own);
            if is_own && writer != mine {
                continue;
            }
            let stamp =
                Stamp { time: (place + 1) << COUNTER_BITS, writer: if is_own { writer } else { nobody } };
            if is_own && parameters.forged {
                forged.push((place, stamp));
            } else if let Some(state) =
                model.as_ref().map(|model| model.restamped(stamp).expect("one put has made the model"))
            {
                debug_assert!(Some(&state) == self.document(place, stamp, &dots, schema).as_ref());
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
        let text = letter.repeat(self.configuration().parameters.preload_bytes as usize);
        Json::parse(&format!("{{\"text\":\"{text}\"}}")).expect("the letter needs no escape")
    }

    fn document(&self, place: u64, stamp: Stamp, body: &Json, schema: &Schema) -> Option<DocumentState> {
        let (id, limits) = (DocumentId::numbered(place), *self.store.limits());
        DocumentState::put(None, body, &WriteContext::new(id, schema, &limits, stamp)).ok()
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
