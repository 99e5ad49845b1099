//! What a deployed replica tells its operator, in its status and in its log.

use seedbed_contract::declarations::LogLine;
use serde_json::{Map, Value, json};

use super::Discarded;
use crate::replica::Replica;
use crate::{Deletes, FieldKind, Schema};

const SEE_COLLECTIONS: &str = "See \"Collections\" in docs/cores/merging.md";

impl Replica {
    /// The conflicts that last until an owner acts.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (name, (_, schema)) in &self.conflicts.replaced {
            let advice = match *schema == Schema::default() {
                true => "its present schema to confirm that",
                false => "that schema to restore it",
            };
            warnings.push(format!(
                "a concurrent creation has replaced the schema {} of `{name}`. Create `{name}` with {advice}. \
                 {SEE_COLLECTIONS}",
                as_option(schema)
            ));
        }
        for (name, state) in self.store.collection_states() {
            let documents = self.count_documents(name);
            if state.created.is_none() && documents > 0 {
                warnings.push(format!(
                    "`{name}` is deleted, but has later writes in {documents} of its documents. They are hidden until \
                     you create it again. {SEE_COLLECTIONS}"
                ));
            }
            if let Some(merges) = self.conflicts.defeated.get(name).filter(|_| state.created.is_some()) {
                warnings.push(format!(
                    "the creations of `{name}` have disagreed on `deletes`, so {merges} of its merges have discarded a concurrent \
                     version of a document. {SEE_COLLECTIONS}"
                ));
            }
        }
        warnings
    }

    pub(crate) fn log_lines(&self) -> Vec<LogLine> {
        let warnings = self.warnings().into_iter().chain(self.held_back()).chain(self.refused_members());
        let deletions = self.conflicts.deletions.iter().map(|(name, discarded)| {
            let Discarded { deletion, documents, was_cut_off } = *discarded;
            let doubt = if was_cut_off { ". Its replica may not have seen them" } else { "" };
            let text =
                format!("the deletion {deletion} of `{name}` has discarded {documents} documents{doubt}");
            LogLine { text, is_warning: was_cut_off }
        });
        warnings.map(|text| LogLine { text, is_warning: true }).chain(deletions).collect()
    }
}

/// A schema as `seedbed docs create --schema` takes it.
fn as_option(schema: &Schema) -> Value {
    let kinds = schema.fields().map(|(path, kind)| match kind {
        FieldKind::MultiValue => (path, "multi_value"),
        FieldKind::Counter => (path, "counter"),
        FieldKind::Set => (path, "set"),
        FieldKind::Atomic => (path, "atomic"),
    });
    let fields: Map<String, Value> = kinds.map(|(path, kind)| (path.to_string(), kind.into())).collect();
    let deletes = if schema.deletes() == Deletes::Win { "win" } else { "yield_to_updates" };
    json!({ "deletes": deletes, "fields": fields })
}
