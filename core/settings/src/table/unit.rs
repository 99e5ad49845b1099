//! Units of time and of size, in cells, titles and sentences.

use crate::choice;
use crate::settings::Bytes;

choice! {
    /// A unit of time.
    pub enum Unit {
        /// Nanoseconds.
        Ns,
        /// Microseconds.
        Us,
        /// Milliseconds.
        Ms,
        /// Seconds.
        S,
        /// Minutes.
        Min,
        /// Hours.
        H,
        /// Days.
        D,
    }
}

impl Unit {
    /// The length of the unit in nanoseconds.
    #[must_use]
    pub const fn nanos(self) -> f64 {
        match self {
            Self::Ns => 1.0,
            Self::Us => 1e3,
            Self::Ms => 1e6,
            Self::S => 1e9,
            Self::Min => 60e9,
            Self::H => 3_600e9,
            Self::D => 86_400e9,
        }
    }

    /// The unit with this name or abbreviation.
    pub(super) fn named(text: &str) -> Option<Self> {
        Some(match text.to_lowercase().as_str() {
            "ns" | "nsec" | "nsecs" | "nanos" | "nanosecond" | "nanoseconds" => Self::Ns,
            "us" | "\u{b5}s" | "\u{3bc}s" | "usec" | "usecs" | "micros" | "microsecond" | "microseconds" => {
                Self::Us
            }
            "ms" | "msec" | "msecs" | "millis" | "millisecond" | "milliseconds" => Self::Ms,
            "s" | "sec" | "secs" | "second" | "seconds" => Self::S,
            "min" | "mins" | "minute" | "minutes" => Self::Min,
            "h" | "hr" | "hrs" | "hour" | "hours" => Self::H,
            "d" | "day" | "days" => Self::D,
            _ => return None,
        })
    }

    /// The unit that the title of a column names, as in `rtt (ms)`, `latency_us`, `time [s]` and `delayMs`.
    pub fn of_title(title: &str) -> Option<Self> {
        let words = words(title);
        let last = words.split_last().and_then(|(last, _)| match Self::named(last)? {
            // `rtt_min` is the minimum.
            Self::Min | Self::D if last.len() <= 3 => None,
            Self::Us if *last == "US" && !(is_loud(title) && title.contains("_US")) => None,
            unit => Some(unit),
        });
        let clear = || words.iter().copied().filter(|word| ["ns", "ms"].contains(word)).find_map(Self::named);
        bracketed(title).or(last).or_else(clear)
    }

    /// The unit that the title of points in time names. These have no least, so `down_min` is in minutes.
    pub fn of_moment(title: &str) -> Option<Self> {
        // A `time_of_day` does not count days.
        let last = || match words(title)[..] {
            [.., before, last] if !before.eq_ignore_ascii_case("of") || last.ends_with('s') => Some(last),
            _ => None,
        };
        let long = || last().and_then(Self::named).filter(|unit| *unit > Self::S);
        Self::of_title(title).or_else(long)
    }

    /// The unit that a sentence above a table names, as in `Latencies in ms` and `Latencies (ms)`.
    pub fn of_sentence(sentence: &str) -> Option<Self> {
        let words = words(sentence);
        let named = words.windows(2).filter(|pair| pair[0].eq_ignore_ascii_case("in") && pair[1].len() > 1);
        let named = named.filter(|pair| pair[1] != "US").find_map(|pair| Self::named(pair[1]));
        // Sentences speak of minutes, hours and days for other reasons.
        bracketed(sentence).or(named).filter(|unit| *unit <= Self::S)
    }

    /// The unit of points in time that a sentence names, as in `Outages (times in minutes)`.
    pub fn of_moments(sentence: &str) -> Option<Self> {
        let phrases = || sentence.split(['(', ')', '[', ']', ',', ';', '.', ':']).map(words);
        let named = || {
            phrases().find_map(|words| match words.as_slice() {
                [.., before, unit] if before.eq_ignore_ascii_case("in") && *unit != "US" => Self::named(unit),
                _ => None,
            })
        };
        Self::of_sentence(sentence).or_else(|| bracketed(sentence)).or_else(named)
    }

    /// The unit of a time without one: seconds, or for times since 1970 what their size tells.
    pub fn of_size(time: f64) -> Self {
        match time {
            1e18.. => Self::Ns,
            1e15.. => Self::Us,
            1e12.. => Self::Ms,
            _ => Self::S,
        }
    }
}

/// The size that a unit stands for. `MB` is decimal, as everywhere in Seedbed. `M`, as Slurm writes it, and `Mi` are binary.
pub fn size_unit(name: &str) -> Option<Bytes> {
    let name = name.to_ascii_lowercase();
    if ["b", "byte", "bytes"].contains(&name.as_str()) {
        return Some(Bytes(1));
    }
    let (prefix, rest) = name.split_at_checked(1)?;
    let power = ["k", "m", "g", "t"].iter().position(|known| *known == prefix)? as u32 + 1;
    match rest {
        "b" => Some(Bytes(1000_u64.pow(power))),
        "" | "i" | "ib" => Some(Bytes(1024_u64.pow(power))),
        _ => None,
    }
}

/// Words for durations between machines, which nobody measures in minutes.
const LATENCIES: [&str; 9] =
    ["latency", "latencies", "rtt", "rtts", "ping", "pings", "delay", "lag", "roundtrip"];

/// Whether one of the words is known, in any case.
pub fn has_any(words: &[&str], known: &[&str]) -> bool {
    words.iter().any(|word| known.iter().any(|known| known.eq_ignore_ascii_case(word)))
}

/// Whether a short title is in capitals and names a duration. In others, `US` is a country.
fn is_loud(title: &str) -> bool {
    let words = words(title);
    let is_duration = has_any(&words, &LATENCIES) || has_any(&words, &["time", "duration", "elapsed"]);
    is_duration && words.len() <= 4 && !title.contains(char::is_lowercase)
}

/// The unit that stands in brackets: alone, or a short one among other words.
fn bracketed(text: &str) -> Option<Unit> {
    let named = |word: &str| match word {
        "US" if !is_loud(text) => None,
        // The minimum, beside the mean.
        _ if word.eq_ignore_ascii_case("min") && has_any(&words(text), &LATENCIES) => None,
        _ => Unit::named(word),
    };
    let inside = text.split(['(', '[']).skip(1).filter_map(|rest| rest.split([')', ']']).next());
    inside.map(words).find_map(|words| match words.as_slice() {
        [unit] | [_, unit] if words.len() == 1 || words[0] == "in" => named(unit),
        [first, ..] if ["ns", "us", "\u{b5}s", "ms"].contains(first) => Unit::named(first),
        _ => None,
    })
}

/// The words of a title, which may be joined by signs or by capitals, as in `avgRtt`.
pub fn words(title: &str) -> Vec<&str> {
    let mut words = Vec::new();
    for part in title.split(|letter: char| !letter.is_alphanumeric()).filter(|part| !part.is_empty()) {
        let mut start = 0;
        for ((_, one), (at, next)) in part.char_indices().zip(part.char_indices().skip(1)) {
            if one.is_lowercase() && next.is_uppercase() {
                words.push(&part[start..at]);
                start = at;
            }
        }
        words.push(&part[start..]);
    }
    words
}

/// Whether a title names times there and back, and not the half of them.
pub fn is_round_trip(title: &str) -> bool {
    let words: Vec<String> = words(title).into_iter().map(str::to_lowercase).collect();
    let has = |known: &[&str]| words.iter().any(|word| known.contains(&word.as_str()));
    let is_pair =
        |one: &str, two: &str| words.windows(2).any(|pair| pair[0] == one && pair[1].starts_with(two));
    let is_half =
        has(&["half", "oneway"]) || is_pair("one", "way") || title.contains("/2") || title.contains("/ 2");
    (has(&["rtt", "rtts", "ping", "roundtrip"]) || is_pair("round", "trip")) && !is_half
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn titles_name_units() {
        for (title, unit) in [
            ("rtt (ms)", Some(Unit::Ms)),
            ("latency_us", Some(Unit::Us)),
            ("Latency [\u{b5}s]", Some(Unit::Us)),
            ("time [s]", Some(Unit::S)),
            ("time_s", Some(Unit::S)),
            ("RTT_MS", Some(Unit::Ms)),
            ("delayMs", Some(Unit::Ms)),
            ("microseconds", Some(Unit::Us)),
            ("latency in ms (one way)", Some(Unit::Ms)),
            ("rtt_ms_p99", Some(Unit::Ms)),
            ("rtt_min", None),
            ("rtt", None),
            ("US", None),
            ("latency US", None),
            ("from US", None),
            ("Latency (US)", None),
            ("Region (US)", None),
            ("REGION (US)", None),
            ("LATENCY_US", Some(Unit::Us)),
            ("RTT (US)", Some(Unit::Us)),
            ("RTT (min)", None),
            ("time (min)", Some(Unit::Min)),
            ("size (KB)", None),
            ("latency (ms, one way)", Some(Unit::Ms)),
            ("", None),
        ] {
            assert_eq!(Unit::of_title(title), unit, "{title}");
        }
        assert_eq!(Unit::of_sentence("Latencies between regions, in milliseconds"), Some(Unit::Ms));
        assert_eq!(Unit::of_sentence("Latency (\u{b5}s) between regions"), Some(Unit::Us));
        for sentence in [
            "Measured in the US in Spring",
            "AWS latency between offices (US)",
            "Every link was tried (5 min apart)",
            "Measured in days of rest",
        ] {
            assert_eq!(Unit::of_sentence(sentence), None, "{sentence}");
        }
    }

    #[test]
    fn points_in_time_may_be_in_minutes_hours_and_days() {
        assert_eq!(Unit::of_moment("down_min"), Some(Unit::Min));
        assert_eq!(Unit::of_moment("min"), None);
        assert_eq!(Unit::of_moments("Outages (times in minutes)"), Some(Unit::Min));
        assert_eq!(Unit::of_moments("Outages (h)"), Some(Unit::H));
        assert_eq!(Unit::of_moments("All times in days, nodes from 0"), Some(Unit::D));
        assert_eq!(Unit::of_moments("Measured in days of rest"), None);
    }

    #[test]
    fn titles_name_round_trips() {
        for title in ["RTT (ms)", "avg_rtt", "avgRtt", "Round-trip time", "roundtrip", "ping"] {
            assert!(is_round_trip(title), "{title}");
        }
        for title in ["latency", "RTT/2", "half of the round trip", "one-way", "shipping"] {
            assert!(!is_round_trip(title), "{title}");
        }
    }
}
