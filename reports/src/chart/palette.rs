//! Colours, dashes and markers of series: told apart by colour-blind readers and in grey print.
//!
//! The first four colours are Paul Tol's "high-contrast" scheme, chosen to keep their order of lightness when
//! printed in grey; the rest is from his "medium-contrast" scheme (SRON/EPS/TN/09-002, issue 3.2, 2021).

use super::scene::{Ink, Point, Scene};

pub(super) const BLACK: Ink = Ink(0x1a, 0x1a, 0x1a, 1.0);
pub(super) const GREY: Ink = Ink(0x5c, 0x5c, 0x5c, 1.0);
pub(super) const GRID: Ink = Ink(0xe2, 0xe2, 0xe2, 1.0);
pub(super) const WHITE: Ink = Ink(0xff, 0xff, 0xff, 1.0);
/// What most of a timeline is painted with.
pub(super) const CALM: Ink = Ink(0xd5, 0xd9, 0xde, 1.0);
/// The shade of fault periods.
pub(super) const FAULT: Ink = Ink(0xbb, 0x55, 0x66, 0.20);
/// The outcomes of requests. All are seen on that shade, and differ in lightness.
pub(super) const SUCCESS: Ink = Ink(0x44, 0x88, 0xcc, 1.0);
pub(super) const TIMEOUT: Ink = Ink(0xee, 0xaa, 0x22, 1.0);
pub(super) const FAILURE: Ink = Ink(0x99, 0x11, 0x22, 1.0);

pub(super) const INKS: [Ink; 8] = [
    Ink(0x00, 0x44, 0x88, 1.0),
    Ink(0xdd, 0xaa, 0x33, 1.0),
    Ink(0xbb, 0x55, 0x66, 1.0),
    Ink(0x00, 0x00, 0x00, 1.0),
    Ink(0x66, 0x99, 0xcc, 1.0),
    Ink(0x99, 0x77, 0x00, 1.0),
    Ink(0xee, 0x99, 0xaa, 1.0),
    Ink(0x66, 0x33, 0x66, 1.0),
];
/// The colours of the series from the ninth on, from his "muted" and "vibrant" schemes.
const MORE_INKS: [Ink; SERIES_MAX - INKS.len()] = [
    Ink(0x11, 0x77, 0x33, 1.0),
    Ink(0xee, 0x77, 0x33, 1.0),
    Ink(0x44, 0xaa, 0x99, 1.0),
    Ink(0xaa, 0x44, 0x99, 1.0),
];
const DASHES: [&[f64]; 5] =
    [&[], &[8.0, 3.0], &[8.0, 2.5, 2.0, 2.5], &[4.0, 2.0], &[12.0, 2.5, 2.0, 2.5, 2.0, 2.5]];

/// More series than this cannot be told apart in one chart.
pub(super) const SERIES_MAX: usize = 12;

pub(super) fn ink(series: usize) -> Ink {
    let series = series % SERIES_MAX;
    INKS.get(series).copied().unwrap_or_else(|| MORE_INKS[series - INKS.len()])
}

/// The colours of large areas that carry text: all but black.
pub(super) fn bar_inks() -> impl Iterator<Item = Ink> {
    const BLACK: usize = 3;
    INKS.into_iter().enumerate().filter(|(at, _)| *at != BLACK).map(|(_, ink)| ink)
}

pub(super) fn dashes(series: usize) -> &'static [f64] {
    DASHES[series % DASHES.len()]
}

/// Draws the marker of a series around a point.
pub(super) fn marker(scene: &mut Scene, series: usize, at: Point, radius: f64) {
    shape(scene, series, ink(series), at, radius);
}

/// The number of different markers.
pub(super) const SHAPES: usize = 5;

/// Draws one of them in any colour.
pub(super) fn shape(scene: &mut Scene, nth: usize, ink: Ink, (x, y): Point, radius: f64) {
    let r = radius;
    let around = |corners: &[Point]| corners.iter().map(|(dx, dy)| (x + dx * r, y + dy * r)).collect();
    match nth % SHAPES {
        0 => scene.disc((x, y), r, ink),
        1 => scene.rectangle((x - r * 0.9, y - r * 0.9), (x + r * 0.9, y + r * 0.9), ink),
        2 => scene.polygon(around(&[(0.0, -1.2), (1.15, 0.85), (-1.15, 0.85)]), ink),
        3 => scene.polygon(around(&[(0.0, -1.35), (1.35, 0.0), (0.0, 1.35), (-1.35, 0.0)]), ink),
        _ => scene.polygon(around(&[(0.0, 1.2), (1.15, -0.85), (-1.15, -0.85)]), ink),
    }
}

/// Draws the marker of a reference around a point. It is hollow, so that it is seen on any bar.
pub(super) fn hollow_marker(scene: &mut Scene, nth: usize, (x, y): Point) {
    for (r, ink) in [(4.4, BLACK), (2.8, WHITE)] {
        let around = |corners: &[Point]| corners.iter().map(|(dx, dy)| (x + dx * r, y + dy * r)).collect();
        match nth % 3 {
            0 => scene.polygon(around(&[(0.0, -1.2), (1.2, 0.0), (0.0, 1.2), (-1.2, 0.0)]), ink),
            1 => scene.disc((x, y), r * 0.85, ink),
            _ => scene.polygon(around(&[(0.0, -1.2), (1.1, 0.8), (-1.1, 0.8)]), ink),
        }
    }
}
