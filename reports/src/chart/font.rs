//! The embedded font, DejaVu Sans: how wide a text is, and whether it can be drawn.

use std::sync::LazyLock;
use ttf_parser::{Face, GlyphId};

/// What an SVG asks for: a reader without DejaVu Sans sees a font of the same or nearly the same widths.
pub(super) const FAMILY: &str = "DejaVu Sans, Verdana, Bitstream Vera Sans, sans-serif";

type Font = LazyLock<Option<Face<'static>>>;
static REGULAR: Font = LazyLock::new(|| Face::parse(dejavu::sans::regular(), 0).ok());
static BOLD: Font = LazyLock::new(|| Face::parse(dejavu::sans::bold(), 0).ok());

pub(super) fn face(is_bold: bool) -> Option<&'static Face<'static>> {
    if is_bold { BOLD.as_ref() } else { REGULAR.as_ref() }
}

/// The width of a text in pixels.
pub(super) fn text_width(text: &str, size: f64, is_bold: bool) -> f64 {
    let Some(face) = face(is_bold) else { return text.chars().count() as f64 * size * 0.6 };
    f64::from(measure(face, text)) * size / f64::from(face.units_per_em())
}

/// Whether PNG and PDF show a text rightly. They have only this font, and put one letter after the other from the left.
pub(crate) fn can_draw(text: &str) -> bool {
    let runs_from_right =
        |letter| matches!(letter, '\u{590}'..='\u{8ff}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}');
    let is_drawn =
        |letter| !runs_from_right(letter) && face(false).is_some_and(|it| it.glyph_index(letter).is_some());
    text.chars().all(|letter| letter.is_ascii() || is_drawn(letter))
}

/// A glyph of a text: its letter, and how much nearer or further than usual it stands to the one before.
pub(super) struct Glyph {
    pub(super) id: GlyphId,
    pub(super) letter: char,
    pub(super) kerning: i32,
}

/// The glyphs of a text.
pub(super) fn glyphs(face: &Face<'_>, text: &str) -> Vec<Glyph> {
    let mut last = None;
    let glyph = |letter: char| {
        let id = face.glyph_index(letter).unwrap_or_default();
        let kerning = last.map_or(0, |last| kerning(face, last, id));
        last = Some(id);
        Glyph { id, letter, kerning }
    };
    text.chars().map(glyph).collect()
}

/// The width of a text in units of the font.
fn measure(face: &Face<'_>, text: &str) -> i32 {
    let em = i32::from(face.units_per_em());
    let advance = |glyph: &Glyph| match glyph.id {
        // A browser takes the letter from another font. Those of East Asia fill a square, and emoji are wider still.
        GlyphId(0) if glyph.letter.len_utf16() > 1 => em * 5 / 4,
        GlyphId(0) => em,
        id => i32::from(face.glyph_hor_advance(id).unwrap_or(0)),
    };
    glyphs(face, text).iter().map(|glyph| glyph.kerning + advance(glyph)).sum()
}

fn kerning(face: &Face<'_>, left: GlyphId, right: GlyphId) -> i32 {
    let tables = face.tables().kern.into_iter().flat_map(|kern| kern.subtables);
    let mut pairs = tables.filter(|table| table.horizontal && !table.variable);
    pairs.find_map(|table| table.glyphs_kerning(left, right)).map_or(0, i32::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_measured_in_the_embedded_font() {
        let (narrow, wide) = (text_width("iii", 10.0, false), text_width("mmm", 10.0, false));
        assert!(narrow > 5.0 && wide > 2.0 * narrow, "{narrow} {wide}");
        assert!(text_width("AV", 10.0, false) < text_width("A", 10.0, false) + text_width("V", 10.0, false));
    }
}
