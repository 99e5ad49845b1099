//! `hide` and `reveal`: [`sealed`] content in the lowest bit of each colour of a PNG.
//!
//! The bits are a mark, the length and the CRC of the sealed bytes, and these. So anybody can tell that a picture hides
//! something: the secrecy is that of the encryption.

use std::io::Cursor;

use data_encoding::BASE64;
use png::{ColorType, Decoder, Encoder, Info, Transformations};
use seedbed_core_functions::BYTES_MAX;

use super::{Input, sealed};

const MARK: [u8; 4] = *b"SBh1";
/// The bytes of the mark, the length and the CRC.
const HEAD: usize = 12;
const PIXELS_MAX: usize = 16 << 20;
const RECEIVERS_MAX: usize = 32;

/// With eight bits a sample.
struct Picture {
    info: Info<'static>,
    samples: Vec<u8>,
}

impl Picture {
    fn decode(bytes: &[u8]) -> Result<Self, String> {
        if !bytes.starts_with(b"\x89PNG") {
            return Err("the picture is not a PNG: only that lossless format is supported; JPEG would lose the hidden bits".into());
        }
        let damaged = |error| format!("the PNG is damaged: {error}");
        let mut decoder = Decoder::new(Cursor::new(bytes));
        decoder.set_transformations(Transformations::normalize_to_color8());
        let mut reader = decoder.read_info().map_err(damaged)?;
        let old = reader.info();
        if old.width as usize * old.height as usize > PIXELS_MAX || old.is_animated() {
            return Err(format!("the picture must have at most {PIXELS_MAX} pixels, and no animation"));
        }
        let mut info = Info::with_size(old.width, old.height);
        let (colour_type, _depth) = reader.output_color_type();
        info.color_type = colour_type;
        info.source_gamma = old.gamma();
        info.icc_profile = old.icc_profile.clone();
        let mut samples = vec![0; reader.output_buffer_size().unwrap_or_default()];
        reader.next_frame(&mut samples).map_err(damaged)?;
        Ok(Self { info, samples })
    }

    /// A gradient with room for `bytes` bytes, if a picture can be that large.
    fn plain(bytes: usize) -> Self {
        let side = ((bytes * 8 / 3).isqrt() + 1).clamp(64, PIXELS_MAX.isqrt());
        let mut info = Info::with_size(side as u32, side as u32);
        info.color_type = ColorType::Rgb;
        Self {
            info,
            samples: (0..side)
                .flat_map(|row| [40, 80 + (120 * row / side) as u8, 160].repeat(side))
                .collect(),
        }
    }

    fn encode(self) -> Result<Vec<u8>, png::EncodingError> {
        let mut bytes = Vec::new();
        let mut encoder = Encoder::with_info(&mut bytes, self.info)?;
        encoder.set_compression(if self.samples.len() < BYTES_MAX * 2 / 3 {
            png::Compression::Fast
        } else {
            png::Compression::Balanced
        });
        let mut writer = encoder.write_header()?;
        writer.write_image_data(&self.samples)?;
        writer.finish().map(|()| bytes)
    }

    /// All samples but those of transparency.
    fn colours(&mut self) -> impl Iterator<Item = &mut u8> {
        let samples = self.info.color_type.samples();
        let is_grey = samples < 3;
        let colours = if is_grey { 1 } else { 3 };
        self.samples.chunks_mut(samples).flat_map(move |pixel| &mut pixel[..colours])
    }

    fn capacity(&mut self, receivers: usize) -> Option<usize> {
        (self.colours().count() / 8).checked_sub(HEAD + sealed::overhead(receivers))
    }
}

/// The bytes that a PNG can hide for `receivers` receivers.
///
/// # Errors
/// If it is not a PNG, or too large.
pub fn capacity(cover: &[u8], receivers: usize) -> Result<usize, String> {
    Ok(Picture::decode(cover)?.capacity(receivers).unwrap_or_default())
}

/// The input is a PNG of `cover` bytes, if any, then the content. Each `to` is the public key of a receiver.
pub(super) fn hide(input: Input<'_>) -> Result<Vec<u8>, String> {
    let wrong_keys =
        || format!("expected 1 to {RECEIVERS_MAX} parameters `to`, each a public X25519 key in Base64");
    let keys = input.parameter("to").map(|key| BASE64.decode(key.replace(' ', "+").as_bytes()).ok());
    let keys = keys
        .collect::<Option<Vec<_>>>()
        .filter(|keys| (1..=RECEIVERS_MAX).contains(&keys.len()))
        .ok_or_else(wrong_keys)?;
    if let Some(wrong) = keys.iter().position(|key| !seedbed_system_users::encryption::is_public_key(key)) {
        return Err(format!("{}, and that of receiver {} is none", wrong_keys(), wrong + 1));
    }
    let length = input.parameter("cover").next().map_or(Some(0), |length| length.parse().ok());
    let (cover, content) = length
        .and_then(|length| input.bytes.split_at_checked(length))
        .ok_or("`cover` must be the length of the PNG at the start of the input")?;
    let sealed = sealed::seal(content, &keys).map_err(|_| wrong_keys())?;
    let mut picture =
        if cover.is_empty() { Picture::plain(HEAD + sealed.len()) } else { Picture::decode(cover)? };
    let capacity = picture.capacity(keys.len());
    if capacity.is_none_or(|capacity| capacity < content.len()) {
        return Err(format!(
            "the cover has a capacity of {} bytes, and the content has {}",
            capacity.unwrap_or_default(),
            content.len()
        ));
    }
    let head = [MARK, (sealed.len() as u32).to_le_bytes(), crc32c::crc32c(&sealed).to_le_bytes()];
    let bits =
        head.as_flattened().iter().chain(&sealed).flat_map(|byte| (0..8).map(move |bit| byte >> bit & 1));
    for (colour, bit) in picture.colours().zip(bits) {
        *colour = (*colour & !1) | bit;
    }
    let png = picture.encode().map_err(|error| error.to_string())?;
    if png.len() > BYTES_MAX {
        return Err(format!("the PNG would have more than {} MiB: take a smaller cover", BYTES_MAX >> 20));
    }
    Ok(png)
}

/// Returns the sealed content, so that the private key can stay with its owner.
pub(super) fn reveal(input: Input<'_>) -> Result<Vec<u8>, String> {
    let mut picture = Picture::decode(input.bytes)?;
    let mut colours = picture.colours();
    let mut bytes =
        std::iter::from_fn(|| (0..8).try_fold(0, |byte, bit| Some(byte | (*colours.next()? & 1) << bit)));
    let head: Vec<u8> = bytes.by_ref().take(HEAD).collect();
    let (&[MARK, length, crc], _) = head.as_chunks() else {
        return Err("the picture hides nothing: it is not from `hide`, or was scaled or edited since".into());
    };
    let sealed: Vec<u8> = bytes.take(u32::from_le_bytes(length) as usize).collect();
    if crc32c::crc32c(&sealed).to_le_bytes() == crc {
        Ok(sealed)
    } else {
        Err("the hidden content is damaged: the picture was edited".into())
    }
}

#[cfg(test)]
mod tests {
    use x25519_dalek::{X25519_BASEPOINT_BYTES, x25519};

    use super::*;

    fn hidden(cover: &[u8], content: &[u8]) -> Result<Vec<u8>, String> {
        let [first, second] = [1, 2].map(|key| BASE64.encode(&x25519([key; 32], X25519_BASEPOINT_BYTES)));
        hide(Input {
            bytes: &[cover, content].concat(),
            parameters: &format!("to={first}&to={second}&cover={}", cover.len()),
        })
    }

    fn revealed(bytes: &[u8], key: u8) -> Result<Vec<u8>, String> {
        Ok(sealed::open(&reveal(Input { bytes, parameters: "" })?, [key; 32])?)
    }

    #[test]
    fn a_cover_takes_just_its_capacity_and_changes_in_its_lowest_bits() {
        for kind in [ColorType::Grayscale, ColorType::GrayscaleAlpha, ColorType::Rgb, ColorType::Rgba] {
            let mut info = Info::with_size(61, 47);
            info.color_type = kind;
            let cover = Picture { info, samples: vec![255; 61 * 47 * kind.samples()] }.encode().unwrap();
            let content = vec![7; capacity(&cover, 2).unwrap() + 1];
            assert!(hidden(&cover, &content).unwrap_err().contains("capacity"));
            let picture = hidden(&cover, &content[1..]).unwrap();
            assert!([1, 2].into_iter().all(|key| revealed(&picture, key).unwrap() == content[1..]));
            assert!(Picture::decode(&picture).unwrap().samples.iter().all(|sample| *sample >= 254));
        }
    }

    #[test]
    fn damaged_and_foreign_pictures_are_refused_with_the_cause() {
        let good = hidden(&[], &[7; 9999]).unwrap();
        let mut edited = Picture::decode(&good).unwrap();
        edited.samples[5000] ^= 1;
        for (picture, cause) in [
            (&good[..], "other receivers"),
            (&good[..999], "PNG is damaged"),
            (&edited.encode().unwrap(), "was edited"),
            (&Picture::plain(0).encode().unwrap(), "hides nothing"),
            (b"\xff\xd8\xff", "not a PNG"),
        ] {
            assert!(revealed(picture, 3).unwrap_err().contains(cause), "{cause}");
        }
    }
}
