//! How a bar that was not done ended, by shape: to be told without colours.

use super::bars::Box;
use super::{Point, Scene};
use crate::chart::palette::{BLACK, WHITE};
use crate::chart::texture::{Texture, strokes};
use crate::rows::Ending;

/// A cross for what failed, a ring for what was lost, a square for what was stopped, an arrow for what continues.
pub(in crate::chart) fn mark(scene: &mut Scene, ending: Ending, (x, y): Point, radius: f64) {
    let r = radius;
    let corners = |r: f64| [(x - r, y - r), (x + r, y + r), (x - r, y + r), (x + r, y - r)];
    match ending {
        Ending::Done => {}
        Ending::Failed => {
            for (width, ink) in [(r * 0.95, WHITE), (r * 0.45, BLACK)] {
                let [a, b, c, d] = corners(r * 0.8);
                scene.line(&[a, b], width, ink, &[]);
                scene.line(&[c, d], width, ink, &[]);
            }
        }
        Ending::Lost => {
            scene.disc((x, y), r, BLACK);
            scene.disc((x, y), r * 0.6, WHITE);
        }
        Ending::Stopped => {
            for (r, ink) in [(r * 0.95, WHITE), (r * 0.65, BLACK)] {
                scene.rectangle((x - r, y - r), (x + r, y + r), ink);
            }
        }
        Ending::Running => {
            for (r, ink) in [(r * 1.15, WHITE), (r * 0.8, BLACK)] {
                scene.polygon(vec![(x - r * 0.8, y - r), (x + r, y), (x - r * 0.8, y + r)], ink);
            }
        }
    }
}

/// Slanted white strokes over what came to nothing.
pub(super) fn hatch(scene: &mut Scene, place: Box) {
    scene.strokes(strokes(Texture::Rising, place.from, place.to, 4.0), 1.0, WHITE.opacity(0.75));
}
