//! A scene as a PDF page of its size, for papers: text as text, in a part of the embedded font that holds only the letters
//! in use. The file holds no date, so the same scene gives the same bytes.

use super::font::{face, glyphs, text_width};
use super::scene::{Align, Ink, Mark, Point, Scene, Type};
use crate::{Error, Result};
use pdf_writer::types::{CidFontType, FontFlags, SystemInfo, UnicodeCmap};
use pdf_writer::{Content, Filter, Finish, Name, Pdf, Rect, Ref, Str, TextStr};
use seedbed_sort::ordered::OrderedMap;
use subsetter::GlyphRemapper;
use ttf_parser::Face;

/// Points for each CSS pixel.
const POINTS: f64 = 0.75;
/// How far the control points of a Bezier curve are from its ends, for a quarter of a circle of radius 1.
const QUARTER: f64 = 0.552_284_75;
const SYSTEM: SystemInfo<'_> =
    SystemInfo { registry: Str(b"Adobe"), ordering: Str(b"Identity"), supplement: 0 };

/// A scene as a PDF of one page; errors call it `name`.
pub(super) fn pdf(scene: &Scene, name: &str) -> Result<Vec<u8>> {
    let mut page = Page {
        height: scene.height,
        content: Content::new(),
        opacities: Vec::new(),
        fonts: Fonts::default(),
    };
    scene.marks.iter().for_each(|mark| page.draw(mark));
    page.write(scene).map_err(|problem| Error::draw(name, problem))
}

/// What is on the page so far, and what it needs.
struct Page {
    height: f64,
    content: Content,
    /// In thousandths.
    opacities: Vec<u16>,
    fonts: Fonts,
}

impl Page {
    /// A place of a scene, which runs down, on a page, which runs up; to a hundredth of a point.
    fn at(&self, (x, y): Point) -> (f32, f32) {
        (short(x * POINTS), short((self.height - y) * POINTS))
    }

    fn draw(&mut self, mark: &Mark) {
        match mark {
            Mark::Rectangle { from, to, ink } => {
                self.fill(*ink);
                let ((left, top), (right, bottom)) = (self.at(*from), self.at(*to));
                self.content.rect(left, bottom, right - left, top - bottom).fill_nonzero();
            }
            Mark::Polygon { points, ink } => {
                self.fill(*ink);
                self.path(points);
                self.content.close_path().fill_nonzero();
            }
            Mark::Line { points, width, ink } => {
                self.stroke(*ink, *width);
                self.path(points);
                self.content.stroke();
            }
            Mark::Strokes { lines, width, ink } => {
                self.stroke(*ink, *width);
                lines.iter().for_each(|ends| self.path(ends));
                self.content.stroke();
            }
            Mark::Disc { centre, radius, ink } => {
                self.fill(*ink);
                self.circle(*centre, *radius);
                self.content.fill_nonzero();
            }
            Mark::Text { at, text, align, look, .. } => self.text(*at, text, *align, look),
        }
    }

    fn path(&mut self, points: &[Point]) {
        for (nth, point) in points.iter().enumerate() {
            let (x, y) = self.at(*point);
            if nth == 0 {
                self.content.move_to(x, y)
            } else {
                self.content.line_to(x, y)
            };
        }
    }

    fn circle(&mut self, (x, y): Point, r: f64) {
        let (from_x, from_y) = self.at((x + r, y));
        self.content.move_to(from_x, from_y);
        // The directions of the four quarters' ends.
        for ((ax, ay), (bx, by)) in [
            ((1.0, 0.0), (0.0, 1.0)),
            ((0.0, 1.0), (-1.0, 0.0)),
            ((-1.0, 0.0), (0.0, -1.0)),
            ((0.0, -1.0), (1.0, 0.0)),
        ] {
            let near = self.at((x + r * (ax + bx * QUARTER), y + r * (ay + by * QUARTER)));
            let far = self.at((x + r * (bx + ax * QUARTER), y + r * (by + ay * QUARTER)));
            let end = self.at((x + r * bx, y + r * by));
            self.content.cubic_to(near.0, near.1, far.0, far.1, end.0, end.1);
        }
    }

    fn fill(&mut self, ink: Ink) {
        let [red, green, blue] = self.colour(ink);
        self.content.set_fill_rgb(red, green, blue);
    }

    fn stroke(&mut self, ink: Ink, width: f64) {
        let [red, green, blue] = self.colour(ink);
        self.content.set_stroke_rgb(red, green, blue).set_line_width(short(width * POINTS));
    }

    /// Sets the opacity, and gives the colour.
    fn colour(&mut self, Ink(red, green, blue, opacity): Ink) -> [f32; 3] {
        let opacity = (opacity * 1000.0).round() as u16;
        if !self.opacities.contains(&opacity) {
            self.opacities.push(opacity);
        }
        self.content.set_parameters(Name(format!("O{opacity}").as_bytes()));
        [red, green, blue].map(|part| short(f64::from(part) / 255.0 * 10.0) / 10.0)
    }

    fn text(&mut self, (x, y): Point, text: &str, align: Align, look: &Type) {
        let Some(face) = face(look.is_bold) else { return };
        let wide = text_width(text, look.size, look.is_bold);
        let before = match align {
            Align::Left => 0.0,
            Align::Middle => wide / 2.0,
            Align::Right => wide,
        };
        let (turn, start) = match look.is_upright {
            true => ([0.0, 1.0, -1.0, 0.0], self.at((x, y + before))),
            false => ([1.0, 0.0, 0.0, 1.0], self.at((x - before, y))),
        };
        self.fill(look.ink);
        let per_unit = 1000.0 / f32::from(face.units_per_em());
        let subset = self.fonts.of(look.is_bold);
        let [a, b, c, d] = turn;
        self.content.begin_text().set_font(Name(subset.name), short(look.size * POINTS));
        self.content.set_text_matrix([a, b, c, d, start.0, start.1]);
        let mut line = self.content.show_positioned();
        let mut items = line.items();
        let mut run = Vec::new();
        for glyph in glyphs(face, text) {
            if glyph.kerning != 0 {
                items.show(Str(&run)).adjust(-(glyph.kerning as f32) * per_unit);
                run.clear();
            }
            run.extend(subset.take(glyph.id.0, glyph.letter).to_be_bytes());
        }
        items.show(Str(&run));
        items.finish();
        line.finish();
        self.content.end_text();
    }

    fn write(self, scene: &Scene) -> std::result::Result<Vec<u8>, String> {
        let mut ids = (1..).map(Ref::new);
        let mut id = || ids.next().unwrap_or(Ref::new(1));
        let (catalog, pages, page, content, info) = (id(), id(), id(), id(), id());
        let mut pdf = Pdf::new();
        // Later versions make pdfLaTeX warn.
        pdf.set_version(1, 5);
        pdf.catalog(catalog).pages(pages);
        pdf.pages(pages).kids([page]).count(1);
        pdf.document_info(info).title(TextStr(&scene.words.title));
        let fonts: Vec<(&Subset, Ref)> = self.fonts.used().map(|subset| (subset, id())).collect();
        let mut sheet = pdf.page(page);
        let (width, height) = (short(scene.sheet.width * POINTS), short(scene.height * POINTS));
        sheet.parent(pages).media_box(Rect::new(0.0, 0.0, width, height)).contents(content);
        let mut resources = sheet.resources();
        let mut names = resources.fonts();
        for (subset, id) in &fonts {
            names.pair(Name(subset.name), *id);
        }
        names.finish();
        let mut states = resources.ext_g_states();
        for opacity in &self.opacities {
            let alpha = f32::from(*opacity) / 1000.0;
            let mut state = states.insert(Name(format!("O{opacity}").as_bytes())).dict();
            state.pair(Name(b"ca"), alpha).pair(Name(b"CA"), alpha);
        }
        states.finish();
        resources.finish();
        sheet.finish();
        pdf.stream(content, &packed(&self.content.finish())).filter(Filter::FlateDecode);
        for (subset, font) in fonts {
            subset.write(&mut pdf, font, [id(), id(), id(), id()])?;
        }
        Ok(pdf.finish())
    }
}

fn short(value: f64) -> f32 {
    // Without the sum, a rounded `-0.001` would be `-0`.
    ((value * 100.0).round() / 100.0 + 0.0) as f32
}

fn packed(bytes: &[u8]) -> Vec<u8> {
    miniz_oxide::deflate::compress_to_vec_zlib(bytes, 6)
}

#[derive(Default)]
struct Fonts {
    regular: Option<Subset>,
    bold: Option<Subset>,
}

impl Fonts {
    fn of(&mut self, is_bold: bool) -> &mut Subset {
        let (font, name): (_, &[u8]) =
            if is_bold { (&mut self.bold, b"B") } else { (&mut self.regular, b"R") };
        font.get_or_insert_with(|| Subset {
            is_bold,
            name,
            glyphs: GlyphRemapper::new(),
            letters: OrderedMap::new(),
        })
    }

    fn used(&self) -> impl Iterator<Item = &Subset> {
        self.regular.iter().chain(&self.bold)
    }
}

/// The part of a font that a page uses.
struct Subset {
    is_bold: bool,
    /// What the page calls it.
    name: &'static [u8],
    glyphs: GlyphRemapper,
    /// The letter of each new glyph.
    letters: OrderedMap<u16, char>,
}

impl Subset {
    /// The number of a glyph in this part of the font.
    fn take(&mut self, glyph: u16, letter: char) -> u16 {
        let new = self.glyphs.remap(glyph);
        // Glyph 0 stands for everything that the font lacks.
        if new > 0 {
            self.letters.insert(new, letter);
        }
        new
    }

    fn write(
        &self,
        pdf: &mut Pdf,
        font: Ref,
        [cid, descriptor, file, unicode]: [Ref; 4],
    ) -> std::result::Result<(), String> {
        let (data, called) = match self.is_bold {
            true => (dejavu::sans::bold(), "DejaVuSans-Bold"),
            false => (dejavu::sans::regular(), "DejaVuSans"),
        };
        let face = face(self.is_bold).ok_or("cannot load the embedded font")?;
        let subset = subsetter::subset(data, 0, &self.glyphs).map_err(|error| error.to_string())?;
        let called = format!("{}+{called}", self.tag());
        let called = Name(called.as_bytes());
        let mut type0 = pdf.type0_font(font);
        type0
            .base_font(called)
            .encoding_predefined(Name(b"Identity-H"))
            .descendant_font(cid)
            .to_unicode(unicode);
        type0.finish();
        let per_unit = 1000.0 / f32::from(face.units_per_em());
        let mut cid_font = pdf.cid_font(cid);
        cid_font
            .subtype(CidFontType::Type2)
            .base_font(called)
            .system_info(SYSTEM)
            .font_descriptor(descriptor);
        cid_font.cid_to_gid_map_predefined(Name(b"Identity"));
        let wide = |glyph: u16| {
            f32::from(face.glyph_hor_advance(ttf_parser::GlyphId(glyph)).unwrap_or(0)) * per_unit
        };
        cid_font.widths().consecutive(0, self.glyphs.remapped_gids().map(wide));
        cid_font.finish();
        describe(pdf, descriptor, called, face, file, self.is_bold);
        let length = subset.len() as i32;
        pdf.stream(file, &packed(&subset)).filter(Filter::FlateDecode).pair(Name(b"Length1"), length);
        let mut cmap = UnicodeCmap::new(Name(b"Letters"), SYSTEM);
        self.letters.iter().for_each(|(glyph, letter)| cmap.pair(*glyph, *letter));
        pdf.cmap(unicode, &packed(&cmap.finish())).filter(Filter::FlateDecode);
        Ok(())
    }

    /// Six letters that set this part apart from others of the same font: programs that join documents compare names.
    fn tag(&self) -> String {
        // FNV-1a.
        let mut hash = self.letters.values().fold(0xcbf2_9ce4_8422_2325_u64, |hash, letter| {
            (hash ^ u64::from(*letter)).wrapping_mul(0x0100_0000_01b3)
        });
        let letter = |_| {
            let letter = b'A' + (hash % 26) as u8;
            hash /= 26;
            char::from(letter)
        };
        (0..6).map(letter).collect()
    }
}

fn describe(pdf: &mut Pdf, id: Ref, name: Name<'_>, face: &Face<'_>, file: Ref, is_bold: bool) {
    let scaled = |units: i16| f32::from(units) * 1000.0 / f32::from(face.units_per_em());
    let around = face.global_bounding_box();
    let around =
        Rect::new(scaled(around.x_min), scaled(around.y_min), scaled(around.x_max), scaled(around.y_max));
    let mut descriptor = pdf.font_descriptor(id);
    descriptor.name(name).flags(FontFlags::SYMBOLIC).bbox(around).italic_angle(0.0);
    descriptor.ascent(scaled(face.ascender())).descent(scaled(face.descender()));
    descriptor.cap_height(scaled(face.capital_height().unwrap_or(face.ascender())));
    descriptor.stem_v(if is_bold { 160.0 } else { 80.0 }).font_file2(file);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chart::sheet::Sheet;

    fn page(text: &str) -> Vec<u8> {
        let mut scene = Scene { height: 40.0, ..Scene::on(Sheet::paper(85)) };
        scene.text((0.0, 10.0), text, Align::Left, scene.sheet.label());
        scene.disc((20.0, 20.0), 4.0, Ink(0, 0, 0, 0.5));
        pdf(&scene, "t").unwrap()
    }

    #[test]
    fn a_page_has_the_size_of_its_sheet_and_a_part_of_the_font() {
        let bytes = page("Łódź: 3 µs ≤ 漢");
        let text = String::from_utf8_lossy(&bytes);
        assert!(text.starts_with("%PDF-1.5") && text.contains("/MediaBox [0 0 240.94 30]"), "{text}");
        assert!(
            text.contains("+DejaVuSans")
                && !text.contains("DejaVuSans-Bold")
                && !text.contains("/CreationDate")
        );
        assert!(bytes.len() < 12_000, "{} bytes", bytes.len());
        assert_eq!(bytes, page("Łódź: 3 µs ≤ 漢"));
    }
}
