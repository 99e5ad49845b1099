//! `--shard`: which part of an experiment this machine runs.

use std::str::FromStr;

use seedbed_runner::batch::runs::Shard;

/// Where batch systems tell which task of a job this is: Slurm, and Kubernetes with indexed jobs.
const NUMBERS: [&str; 2] = ["SLURM_ARRAY_TASK_ID", "JOB_COMPLETION_INDEX"];
const COUNTS: [&str; 1] = ["SLURM_ARRAY_TASK_COUNT"];
/// The lowest and the highest number of a task in a Slurm array.
const FIRST: [&str; 1] = ["SLURM_ARRAY_TASK_MIN"];
const LAST: [&str; 1] = ["SLURM_ARRAY_TASK_MAX"];
/// More parts than any cluster has machines.
const COUNT_MAX: usize = 100_000;

/// `I/N`, `N` or `auto`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Part(pub(super) Shard);

impl FromStr for Part {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::read(text, &|name| std::env::var(name).ok())
    }
}

impl Part {
    fn read(text: &str, variable: &dyn Fn(&str) -> Option<String>) -> Result<Self, String> {
        let number = |text: &str| {
            let number = text.trim().parse::<usize>().ok().filter(|number| *number <= COUNT_MAX);
            number.ok_or_else(|| format!("expected I/N, N or `auto`, found `{text}`"))
        };
        let told = |names: &[&str]| match names.iter().find_map(|name| variable(name)) {
            Some(text) => number(&text),
            None => Err(format!("{} is not set: write --shard I/N", names.join(" or "))),
        };
        let (index, count) = match text.split_once('/') {
            Some((index, count)) => (number(index)?, number(count)?),
            None if text == "auto" => (told(&NUMBERS)?, told(&COUNTS)?),
            None => (told(&NUMBERS)?, number(text)?),
        };
        if text == "auto" && !is_whole_array(index, count, told(&FIRST).ok(), told(&LAST).ok()) {
            return Err(
                "this job array has only some of the parts, so `auto` cannot tell their number: write --shard N".into(),
            );
        }
        match (index, count) {
            (_, 0) => Err("the number of parts must be at least 1".into()),
            (index, count) if index > count => Err(format!("there is no part {index} of {count}")),
            // Some count from 0 and some from 1: the last part of the one is the first of the other.
            (index, count) => Ok(Self(Shard { index: index % count, count })),
        }
    }
}

/// Whether the tasks of a Slurm array can be all parts. Slurm counts the tasks of one submission, which may only repeat
/// some that have failed.
fn is_whole_array(index: usize, count: usize, first: Option<usize>, last: Option<usize>) -> bool {
    let has_no_gaps = match (first, last) {
        (Some(first), Some(last)) => first <= 1 && last + 1 == first + count,
        _ => true,
    };
    let is_repeated_alone = count == 1 && index > 0;
    has_no_gaps && index <= count && !is_repeated_alone
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, variables: &[(&str, &str)]) -> Result<(usize, usize), String> {
        let find =
            |name: &str| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| (*value).into());
        Part::read(text, &find).map(|Part(shard)| (shard.index, shard.count))
    }

    #[test]
    fn parts_may_be_counted_from_0_or_from_1() {
        for parts in [["0/3", "1/3", "2/3"], ["1/3", "2/3", "3/3"]] {
            let mut found = parts.map(|part| read(part, &[]).unwrap());
            found.sort_unstable();
            assert_eq!(found, [(0, 3), (1, 3), (2, 3)]);
        }
        for wrong in ["4/3", "0/0", "x/3", "-1/3", "1/", "auto", "3"] {
            assert!(read(wrong, &[]).is_err(), "{wrong}");
        }
    }

    #[test]
    fn batch_systems_tell_the_part() {
        let slurm = [("SLURM_ARRAY_TASK_ID", "4"), ("SLURM_ARRAY_TASK_COUNT", "4")];
        assert_eq!(read("auto", &slurm), Ok((0, 4)));
        assert_eq!(read("8", &[("JOB_COMPLETION_INDEX", "7")]), Ok((7, 8)));
        assert!(read("8", &[("JOB_COMPLETION_INDEX", "9")]).is_err());
    }

    #[test]
    fn an_array_that_repeats_some_parts_needs_their_number() {
        let names = [NUMBERS[0], COUNTS[0], FIRST[0], LAST[0]];
        for values in [["1", "1", "1", "1"], ["7", "1", "7", "7"], ["2", "2", "2", "3"], ["0", "2", "0", "5"]]
        {
            let slurm: Vec<_> = names.into_iter().zip(values).collect();
            assert!(read("auto", &slurm).unwrap_err().contains("--shard N"), "{values:?}");
            assert_eq!(read("10", &slurm), Ok((values[0].parse().unwrap(), 10)));
        }
    }
}
