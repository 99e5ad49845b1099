//! Marks as SVG, with a title and a description for people who cannot see them.

use super::font::FAMILY;
use super::scene::{Align, Ink, Mark, Point, Scene, Type, Words};
use crate::markup::{Markup, put};
use std::fmt::{self, Display, Formatter};
use std::ops::Range;

/// These marks of a scene, as far as they stand between two heights.
pub(super) fn svg(
    scene: &Scene,
    marks: &[Mark],
    heights: &Range<f64>,
    id: &str,
    ground: Option<Ink>,
) -> Markup {
    let (width, height) = (Length(scene.sheet.width), Length(heights.end - heights.start));
    let mut svg = Markup::default();
    put!(svg, "<svg width=\"{}\" height=\"{}\" role=\"img\"", width, height);
    put!(svg, " viewBox=\"0 {} {} {}\"", Length(heights.start), width, height);
    put!(svg, " aria-labelledby=\"{}-title\" aria-describedby=\"{}-description\"", id, id);
    put!(svg, " xmlns=\"http://www.w3.org/2000/svg\" font-family=\"{}\">\n", FAMILY);
    let Words { title, caption, notes } = &scene.words;
    put!(svg, "<title id=\"{}-title\">{}</title>\n", id, title);
    put!(svg, "<desc id=\"{}-description\">{}</desc>\n", id, format!("{caption} {notes}").trim());
    if let Some(ink) = ground {
        rectangle(&mut svg, (0.0, heights.start), (scene.sheet.width, heights.end), ink);
    }
    marks.iter().for_each(|mark| draw(&mut svg, mark));
    put!(svg, "</svg>\n");
    svg
}

fn draw(svg: &mut Markup, mark: &Mark) {
    match mark {
        Mark::Rectangle { from, to, ink } => rectangle(svg, *from, *to, *ink),
        Mark::Polygon { points, ink } => {
            put!(svg, "<polygon points=\"{}\"", Points(points));
            fill(svg, *ink);
            put!(svg, "/>\n");
        }
        Mark::Line { points, width, ink } => {
            put!(svg, "<polyline points=\"{}\" fill=\"none\" stroke=\"{}\"", Points(points), Colour(*ink));
            opacity(svg, *ink);
            put!(svg, " stroke-width=\"{}\"/>\n", Length(width.max(0.1)));
        }
        Mark::Strokes { lines, width, ink } => {
            put!(svg, "<path d=\"{}\" fill=\"none\" stroke=\"{}\"", Strokes(lines), Colour(*ink));
            opacity(svg, *ink);
            put!(svg, " stroke-width=\"{}\"/>\n", Length(width.max(0.1)));
        }
        Mark::Disc { centre: (x, y), radius, ink } => {
            put!(svg, "<circle cx=\"{}\" cy=\"{}\" r=\"{}\"", Length(*x), Length(*y), Length(*radius));
            fill(svg, *ink);
            put!(svg, "/>\n");
        }
        Mark::Text { at, text, full: None, align, look } => write(svg, *at, text, *align, look),
        Mark::Text { at, text, full: Some(full), align, look } => {
            put!(svg, "<g><title>{}</title>", full);
            write(svg, *at, text, *align, look);
            put!(svg, "</g>\n");
        }
    }
}

fn rectangle(svg: &mut Markup, from: Point, to: Point, ink: Ink) {
    // Edges are rounded, not sizes, so that neighbours meet.
    let [left, top, right, bottom] = [from.0, from.1, to.0, to.1].map(|edge| Length(edge).rounded());
    let (width, height) = (Length(right - left), Length(bottom - top));
    put!(svg, "<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\"", left, top, width, height);
    fill(svg, ink);
    put!(svg, "/>\n");
}

fn write(svg: &mut Markup, (x, y): Point, text: &str, align: Align, look: &Type) {
    let (x, y) = (Length(x), Length(y));
    put!(svg, "<text x=\"{}\" y=\"{}\" font-size=\"{}\"", x, y, Length(look.size));
    fill(svg, look.ink);
    match align {
        Align::Left => {}
        Align::Middle => put!(svg, " text-anchor=\"middle\""),
        Align::Right => put!(svg, " text-anchor=\"end\""),
    }
    if look.is_bold {
        put!(svg, " font-weight=\"bold\"");
    }
    if look.is_upright {
        put!(svg, " transform=\"rotate(-90 {} {})\"", x, y);
    }
    put!(svg, ">{}</text>\n", text);
}

fn fill(svg: &mut Markup, ink: Ink) {
    put!(svg, " fill=\"{}\"", Colour(ink));
    opacity(svg, ink);
}

fn opacity(svg: &mut Markup, Ink(.., opacity): Ink) {
    if opacity < 1.0 {
        put!(svg, " opacity=\"{}\"", opacity);
    }
}

/// A length to a tenth of a pixel.
#[derive(Clone, Copy)]
struct Length(f64);

impl Length {
    fn rounded(self) -> f64 {
        // Without the sum, a rounded `-0.01` would be `-0`.
        (self.0 * 10.0).round() / 10.0 + 0.0
    }
}

impl Display for Length {
    fn fmt(&self, to: &mut Formatter<'_>) -> fmt::Result {
        self.rounded().fmt(to)
    }
}

struct Points<'p>(&'p [Point]);

impl Display for Points<'_> {
    fn fmt(&self, to: &mut Formatter<'_>) -> fmt::Result {
        for (at, (x, y)) in self.0.iter().enumerate() {
            let space = if at == 0 { "" } else { " " };
            write!(to, "{space}{},{}", Length(*x), Length(*y))?;
        }
        Ok(())
    }
}

/// Short lines, each from its beginning to its end.
struct Strokes<'p>(&'p [[Point; 2]]);

impl Display for Strokes<'_> {
    fn fmt(&self, to: &mut Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|[from, end]| {
            let [a, b, c, d] = [from.0, from.1, end.0, end.1].map(Length);
            write!(to, "M{a},{b}L{c},{d}")
        })
    }
}

/// A colour without its opacity.
struct Colour(Ink);

impl Display for Colour {
    fn fmt(&self, to: &mut Formatter<'_>) -> fmt::Result {
        let Ink(red, green, blue, _) = self.0;
        write!(to, "#{red:02x}{green:02x}{blue:02x}")
    }
}
