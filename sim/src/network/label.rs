//! Shows the kind of a message whose text does not begin with it.

use std::fmt::{self, Debug, Write};

use seedbed_contract::{Blob, NodeId, Wire, variant};

/// The [kind](Wire::kind) of a message, if that is not its variant.
pub fn label_of(message: &impl Wire, from: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
    // Serde may rename a variant, or encode it as another one. So neither name alone tells that the kind is the variant.
    message
        .kind(from, blob)
        .filter(|kind| !begins_with(message, kind) && variant::name_of(message) != Some(kind))
}

/// Shows a message after its [label](label_of), if it has one: `Marker (sent as Store)`.
pub struct Labelled<'a>(pub Option<&'static str>, pub &'a dyn Debug);

impl Debug for Labelled<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(label) => write!(f, "{label} (sent as {:?})", self.1),
            None => self.1.fmt(f),
        }
    }
}

/// Shows a message with its label, which is computed only then.
pub fn labelled(message: &impl Wire, from: NodeId, blob: Option<&Blob>) -> impl Debug {
    fmt::from_fn(move |f| Labelled(label_of(message, from, blob), message).fmt(f))
}

/// Whether the text of a value begins with this name. It formats nothing beyond the name.
fn begins_with(value: &dyn Debug, name: &str) -> bool {
    struct FirstPart<'a> {
        name: &'a str,
        is_equal: bool,
    }
    impl Write for FirstPart<'_> {
        fn write_str(&mut self, part: &str) -> fmt::Result {
            self.is_equal = part == self.name;
            Err(fmt::Error)
        }
    }
    let mut first = FirstPart { name, is_equal: false };
    // The error only ends the formatting.
    let _ = write!(first, "{value:?}");
    first.is_equal
}
