//! A scene as a PNG file, drawn by plotters.
//!
//! plotters draws in whole pixels, so the image is drawn larger and averaged down, which also smooths its
//! edges.

use super::font::FAMILY;
use super::scene::{Align, Ink, Mark, Point, Scene, Type};
use crate::{Error, Result};
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};
use std::sync::OnceLock;

/// Pixels of the image for each of the scene.
const SCALE: u32 = 2;
const OVERSAMPLING: u32 = 2;
/// plotters takes the size of a font as ascent and descent: DejaVu Sans has 1901 + 483 of 2048 units.
const SIZE_PER_EM: f64 = (1901.0 + 483.0) / 2048.0;

/// A scene as a PNG of twice its size; errors call it `name`.
pub(super) fn png(scene: &Scene, name: &str) -> Result<Vec<u8>> {
    let (width, height) = ((scene.sheet.width as u32) * SCALE, (scene.height as u32) * SCALE);
    let drawn = (width * OVERSAMPLING, height * OVERSAMPLING);
    // White paper.
    let mut pixels = vec![255; (drawn.0 * drawn.1 * 3) as usize];
    paint(scene, BitMapBackend::with_buffer(&mut pixels, drawn))
        .map_err(|problem| Error::draw(name, problem))?;
    let pixels = average(&pixels, drawn.0 as usize, height as usize);
    encode(&pixels, width, height).map_err(|problem| Error::draw(name, problem))
}

fn paint(scene: &Scene, mut to: BitMapBackend<'_>) -> std::result::Result<(), String> {
    register_font()?;
    let scale = f64::from(SCALE * OVERSAMPLING);
    let at = |(x, y): Point| ((x * scale).round() as i32, (y * scale).round() as i32);
    let all = |points: &[Point]| points.iter().map(|point| at(*point)).collect::<Vec<_>>();
    let wide = |ink: Ink, width: f64| rgba(ink).stroke_width((width * scale).round().max(1.0) as u32);
    for mark in &scene.marks {
        let drawn = match mark {
            Mark::Rectangle { from, to: corner, ink } => {
                to.draw_rect(at(*from), at(*corner), &rgba(*ink), true)
            }
            Mark::Polygon { points, ink } => to.fill_polygon(all(points), &rgba(*ink)),
            Mark::Line { points, width, ink } => to.draw_path(all(points), &wide(*ink, *width)),
            Mark::Strokes { lines, width, ink } => {
                lines.iter().try_for_each(|ends| to.draw_path(all(ends), &wide(*ink, *width)))
            }
            Mark::Disc { centre, radius, ink } => {
                to.draw_circle(at(*centre), (radius * scale).round() as u32, &rgba(*ink), true)
            }
            Mark::Text { at: (x, y), text, align, look, .. } => {
                // plotters puts the baseline half a line below the anchor.
                let lift = SIZE_PER_EM / 2.0 * look.size;
                let top = if look.is_upright { (x - lift, *y) } else { (*x, y - lift) };
                to.draw_text(text, &style(look, *align, scale), at(top))
            }
        };
        drawn.map_err(|error| error.to_string())?;
    }
    to.present().map_err(|error| error.to_string())
}

fn rgba(Ink(red, green, blue, opacity): Ink) -> RGBAColor {
    RGBColor(red, green, blue).mix(opacity)
}

fn style(look: &Type, align: Align, scale: f64) -> TextStyle<'static> {
    let horizontal = match align {
        Align::Left => HPos::Left,
        Align::Middle => HPos::Center,
        Align::Right => HPos::Right,
    };
    let turn = if look.is_upright { FontTransform::Rotate270 } else { FontTransform::None };
    let weight = if look.is_bold { FontStyle::Bold } else { FontStyle::Normal };
    let font = FontDesc::new(FontFamily::Name(FAMILY), look.size * SIZE_PER_EM * scale, weight);
    let color = rgba(look.ink).to_backend_color();
    TextStyle { font: font.transform(turn), color, pos: Pos::new(horizontal, VPos::Top) }
}

fn register_font() -> std::result::Result<(), String> {
    static REGISTERED: OnceLock<bool> = OnceLock::new();
    let register = |style, font| plotters::style::register_font(FAMILY, style, font).is_ok();
    let is_registered = *REGISTERED.get_or_init(|| {
        register(FontStyle::Normal, dejavu::sans::regular())
            && register(FontStyle::Bold, dejavu::sans::bold())
    });
    is_registered.then_some(()).ok_or_else(|| "cannot load the embedded font".into())
}

/// Averages squares of [`OVERSAMPLING`] pixels.
fn average(pixels: &[u8], drawn_width: usize, height: usize) -> Vec<u8> {
    const FACTOR: usize = OVERSAMPLING as usize;
    let row = drawn_width * 3;
    let mut averaged = Vec::with_capacity(row / FACTOR * height);
    let mut sums = vec![0u16; row / FACTOR];
    for rows in pixels.chunks_exact(row * FACTOR) {
        sums.fill(0);
        for row in rows.chunks_exact(row) {
            for (sum, square) in
                sums.as_chunks_mut::<3>().0.iter_mut().zip(row.as_chunks::<3>().0.chunks_exact(FACTOR))
            {
                for [red, green, blue] in square {
                    sum[0] += u16::from(*red);
                    sum[1] += u16::from(*green);
                    sum[2] += u16::from(*blue);
                }
            }
        }
        averaged.extend(sums.iter().map(|sum| (sum / (FACTOR * FACTOR) as u16) as u8));
    }
    averaged
}

fn encode(pixels: &[u8], width: u32, height: u32) -> std::result::Result<Vec<u8>, png::EncodingError> {
    const PIXELS_PER_METRE: u32 = (96.0 * SCALE as f64 / 0.0254) as u32;
    let mut bytes = Vec::new();
    let mut encoder = png::Encoder::new(&mut bytes, width, height);
    encoder.set_color(png::ColorType::Rgb);
    encoder.set_compression(png::Compression::Fast);
    encoder.set_pixel_dims(Some(png::PixelDimensions {
        xppu: PIXELS_PER_METRE,
        yppu: PIXELS_PER_METRE,
        unit: png::Unit::Meter,
    }));
    let mut writer = encoder.write_header()?;
    writer.write_image_data(pixels)?;
    writer.finish()?;
    Ok(bytes)
}
