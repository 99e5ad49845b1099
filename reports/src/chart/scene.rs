//! A drawing as a list of marks. The same list becomes SVG, PNG or PDF.
//!
//! Coordinates are CSS pixels with fractions.

use super::font::can_draw;
use super::label::Label;
use super::palette::WHITE;
use super::pdf::pdf;
use super::png::png;
use super::sheet::Sheet;
use super::svg::svg;
use crate::Result;
use crate::markup::Markup;
use std::ops::Range;

/// A point, right and down from the upper left corner.
pub(crate) type Point = (f64, f64);

/// A colour with opacity.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Ink(pub(crate) u8, pub(crate) u8, pub(crate) u8, pub(crate) f64);

impl Ink {
    pub(crate) fn opacity(self, opacity: f64) -> Ink {
        Ink(self.0, self.1, self.2, opacity)
    }
}

/// Where a text stands relative to its point, which lies on its baseline.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Align {
    Left,
    Middle,
    Right,
}

/// How a text looks. `size` is the em in pixels.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Type {
    pub(crate) size: f64,
    pub(crate) is_bold: bool,
    pub(crate) is_upright: bool,
    pub(crate) ink: Ink,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Mark {
    Rectangle {
        from: Point,
        to: Point,
        ink: Ink,
    },
    Polygon {
        points: Vec<Point>,
        ink: Ink,
    },
    Line {
        points: Vec<Point>,
        width: f64,
        ink: Ink,
    },
    /// Many short lines of one kind.
    Strokes {
        lines: Vec<[Point; 2]>,
        width: f64,
        ink: Ink,
    },
    Disc {
        centre: Point,
        radius: f64,
        ink: Ink,
    },
    Text {
        at: Point,
        text: String,
        /// The whole text, if this one is cut.
        full: Option<String>,
        align: Align,
        look: Type,
    },
}

/// Marks on a white sheet, later ones above earlier ones.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scene {
    pub(crate) sheet: Sheet,
    pub(crate) height: f64,
    pub(crate) marks: Vec<Mark>,
    /// What the title and the notes say, for pages and for people who cannot see the drawing.
    pub(crate) words: Words,
    /// The marks between title and notes, and the heights between which they stand.
    pub(crate) picture: (Range<usize>, Range<f64>),
    /// Whether no run had anything to show.
    pub(crate) is_empty: bool,
}

/// The text around a picture.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Words {
    pub(crate) title: String,
    pub(crate) caption: String,
    pub(crate) notes: String,
}

const DASHES_MAX: f64 = 1000.0;

impl Scene {
    /// An empty sheet, as high as what will be drawn on it.
    pub(super) fn on(sheet: Sheet) -> Scene {
        Scene { sheet, ..Scene::default() }
    }

    pub(crate) fn rectangle(&mut self, from: Point, to: Point, ink: Ink) {
        self.marks.push(Mark::Rectangle { from, to, ink });
    }

    pub(crate) fn polygon(&mut self, points: Vec<Point>, ink: Ink) {
        if points.len() > 2 {
            self.marks.push(Mark::Polygon { points, ink });
        }
    }

    /// A line whose dashes and gaps alternate over the given lengths; solid without any, and if there would be
    /// too many for anybody to see them.
    pub(crate) fn line(&mut self, points: &[Point], width: f64, ink: Ink, dashes: &[f64]) {
        let rhythm: f64 = dashes.iter().sum();
        let is_solid = dashes.is_empty() || length(points) > rhythm * DASHES_MAX;
        let pieces = if is_solid { vec![points.to_vec()] } else { dash(points, dashes) };
        let pieces = pieces.into_iter().filter(|points| points.len() > 1);
        self.marks.extend(pieces.map(|points| Mark::Line { points, width, ink }));
    }

    pub(crate) fn strokes(&mut self, lines: Vec<[Point; 2]>, width: f64, ink: Ink) {
        if !lines.is_empty() {
            self.marks.push(Mark::Strokes { lines, width, ink });
        }
    }

    pub(crate) fn disc(&mut self, centre: Point, radius: f64, ink: Ink) {
        self.marks.push(Mark::Disc { centre, radius, ink });
    }

    /// Text from the tables may hold anything; control characters, which XML forbids, become spaces.
    pub(crate) fn text(&mut self, at: Point, text: &str, align: Align, look: Type) {
        self.label(at, &text.into(), align, look);
    }

    /// The same for a text that may have been cut.
    pub(super) fn label(&mut self, at: Point, label: &Label, align: Align, look: Type) {
        let text: String = label.shown.chars().map(|c| if is_printable(c) { c } else { ' ' }).collect();
        if !text.trim().is_empty() {
            self.marks.push(Mark::Text { at, text, full: label.full.clone(), align, look });
        }
    }

    /// Whether PNG and PDF can draw all of its texts.
    pub(super) fn has_drawable_texts(&self) -> bool {
        self.marks.iter().all(|mark| !matches!(mark, Mark::Text { text, .. } if !can_draw(text)))
    }

    /// The whole sheet as an SVG, which is also a file of its own; `id` sets its elements apart from those of others.
    pub(crate) fn svg(&self, id: &str) -> Markup {
        svg(self, &self.marks, &(0.0..self.height), id, Some(WHITE))
    }

    /// The part between title and notes, for a page that has these as text; it stands on the page's own ground.
    pub(crate) fn inner_svg(&self, id: &str) -> Markup {
        let (marks, heights) = &self.picture;
        svg(self, &self.marks[marks.clone()], heights, id, None)
    }

    /// The scene as a PNG of twice its size.
    pub(crate) fn png(&self, name: &str) -> Result<Vec<u8>> {
        png(self, name)
    }

    /// The scene as a PDF page of its size, with its text as text.
    pub(crate) fn pdf(&self, name: &str) -> Result<Vec<u8>> {
        pdf(self, name)
    }
}

fn is_printable(c: char) -> bool {
    !c.is_control() && c != '\u{fffe}' && c != '\u{ffff}'
}

fn length(points: &[Point]) -> f64 {
    let distance =
        |((x0, y0), (x1, y1)): (Point, Point)| ((x1 - x0) * (x1 - x0) + (y1 - y0) * (y1 - y0)).sqrt();
    points.windows(2).map(|pair| distance((pair[0], pair[1]))).sum()
}

/// The dashes of a line, each a line of its own, that keep their rhythm around corners.
fn dash(points: &[Point], lengths: &[f64]) -> Vec<Vec<Point>> {
    let mut pieces = vec![points.first().copied().into_iter().collect::<Vec<_>>()];
    let (mut at, mut left, mut is_down) = (0, lengths[0], true);
    for pair in points.windows(2) {
        let ((x0, y0), (x1, y1)) = (pair[0], pair[1]);
        let length = length(pair);
        let mut done = 0.0;
        while length - done > left {
            done += left;
            let corner = (x0 + (x1 - x0) * done / length, y0 + (y1 - y0) * done / length);
            match is_down {
                true => pieces.last_mut().into_iter().for_each(|piece| piece.push(corner)),
                false => pieces.push(vec![corner]),
            }
            at = (at + 1) % lengths.len();
            (left, is_down) = (lengths[at], !is_down);
        }
        left -= length - done;
        if is_down {
            pieces.last_mut().into_iter().for_each(|piece| piece.push((x1, y1)));
        }
    }
    pieces
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dashes_keep_their_rhythm_around_corners() {
        let pieces = dash(&[(0.0, 0.0), (3.0, 0.0), (3.0, 5.0)], &[4.0, 2.0]);
        assert_eq!(pieces, [vec![(0.0, 0.0), (3.0, 0.0), (3.0, 1.0)], vec![(3.0, 3.0), (3.0, 5.0)]]);
    }

    #[test]
    fn hostile_text_cannot_break_the_svg() {
        let mut scene = Scene { height: 20.0, ..Scene::default() };
        let look = Type { size: 10.0, is_bold: false, is_upright: false, ink: Ink(0, 0, 0, 1.0) };
        scene.text((0.0, 10.0), "<script>\u{1}\u{0}&\"", Align::Left, look);
        let svg = scene.svg("t").into_string();
        assert!(
            !svg.contains("<script") && !svg.contains('\u{1}') && svg.contains("&lt;script&gt;"),
            "{svg}"
        );
    }
}
