//! Job logs in the Standard Workload Format of the Parallel Workloads Archive (Chapin et al., JSSPP 1999).

use seedbed_sort::ColdSort;
use serde::{Deserialize, Serialize};

use super::ImportError;
use super::text::{Line, Word, lines};
use crate::Duration;
use crate::distribution::Reading;
use crate::settings::Bytes;

/// The maximum number of jobs in a text.
pub const ARRIVALS_MAX: usize = 10_000_000;

/// A job that arrives at a machine. Fields that the log lacks are `None`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Arrival {
    /// The number of the job in the log.
    pub job: u64,
    /// The time of its arrival, from that of the first job.
    pub submit: Duration,
    /// The run time of the job.
    pub run: Option<Duration>,
    /// The run time that the user requested.
    pub estimate: Option<Duration>,
    /// The number of processors that the job held. If the log lacks it, the number that the job requested.
    pub processors: Option<u32>,
    /// The number of the user who owns the job.
    pub user: Option<u32>,
    /// The memory per processor that the job requests. If the log lacks it, the memory that the job used.
    pub memory: Option<Bytes>,
}

/// The fields of a line, in order.
const FIELDS: [&str; 18] = [
    "job number",
    "submit time",
    "wait time",
    "run time",
    "allocated processors",
    "average CPU time",
    "used memory",
    "requested processors",
    "requested time",
    "requested memory",
    "status",
    "user",
    "group",
    "executable",
    "queue",
    "partition",
    "preceding job",
    "think time",
];

/// Reads a log in the Standard Workload Format: a line of 18 numbers for each job, where -1 stands for an
/// unknown value. A line that starts with `;` is a comment. Returns the jobs in the order of their arrival. The first
/// one arrives at time 0, whatever the log counts from.
///
/// If a job was swapped out, the log has a line for the whole job, and one for each part (status 2, 3 and 4). The parts
/// are left out. So are jobs that never started, and those without a run time, unless no job has one.
///
/// # Errors
/// The first mistake, by line and column.
pub fn swf(text: &str) -> Result<Vec<Arrival>, ImportError> {
    swf_with_reading(text).map(|(jobs, _)| jobs)
}

/// The same, with the way in which the log was read.
///
/// # Errors
/// The first mistake, by line and column.
pub fn swf_with_reading(text: &str) -> Result<(Vec<Arrival>, Reading), ImportError> {
    let mut arrivals: Vec<Arrival> = Vec::new();
    let mut never_started = 0;
    for line in lines(text, ';') {
        if arrivals.len() == ARRIVALS_MAX {
            let problem = format!("there is one more job, expected at most {ARRIVALS_MAX}");
            return Err(ImportError::text(line.number, 1, problem));
        }
        match record(line)? {
            Record::Job(job) => arrivals.push(job),
            Record::NeverStarted => never_started += 1,
            Record::Part => {}
        }
    }
    let listed = arrivals.len() + never_started;
    // Among measured run times, one that is made up would be load that the machine never had.
    let has_run_times = arrivals.iter().any(|job| job.run.is_some());
    arrivals.retain(|job| job.run.is_some() || !has_run_times);
    arrivals.cold_sort_by_key(|job| job.submit);
    let first = arrivals.first().map_or(Duration::ZERO, |job| job.submit);
    arrivals.iter_mut().for_each(|job| job.submit = job.submit - first);

    let mut reading = Reading::new("Standard Workload Format", arrivals.len(), "job")
        .with_span(arrivals.last().map(|job| job.submit))
        .with_detail("unit: s");
    let skipped = listed - arrivals.len();
    if skipped > 0 {
        let counts = [(never_started, "without a start"), (skipped - never_started, "without a run time")];
        let reasons: Vec<String> = counts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, why)| format!("{count} {why}"))
            .collect();
        reading.remarks.push(format!("jobs skipped: {skipped} of {listed} ({})", reasons.join(", ")));
    }
    if !has_run_times {
        reading.remarks.push("no job has a run time".into());
    }
    Ok((arrivals, reading))
}

/// What a line holds.
enum Record {
    Job(Arrival),
    /// A job that left the queue before it had a processor.
    NeverStarted,
    /// A part of a job that was swapped out.
    Part,
}

/// The status of a job that was cancelled, before or after its start.
const CANCELLED: u64 = 5;

fn record(line: Line<'_>) -> Result<Record, ImportError> {
    let mut words = line.words();
    let mut fields = [None; FIELDS.len()];
    for (nth, (field, name)) in fields.iter_mut().zip(FIELDS).enumerate() {
        let word = words.expect(&format!("the {name}, field {} of {}", nth + 1, FIELDS.len()))?;
        *field = Some(Field { word, name, value: decimal(word, name)? });
    }
    words.end()?;
    let [
        Some(job),
        Some(submit),
        _,
        Some(run),
        Some(allocated),
        _,
        Some(used),
        Some(requested),
        Some(estimate),
        Some(requested_memory),
        Some(status),
        Some(user),
        ..,
    ] = fields
    else {
        return Err(ImportError::text(line.number, 1, "fields are missing, expected 18"));
    };
    let status = status.whole()?;
    if matches!(status, Some(2..=4)) {
        return Ok(Record::Part);
    }
    let allocated = allocated.count()?.filter(|count| *count > 0);
    let is_cancelled = status == Some(CANCELLED);
    let has_never_started = match run.time()? {
        Some(run) => run.is_zero() && (is_cancelled || allocated.is_none()),
        None => is_cancelled && allocated.is_none(),
    };
    if has_never_started {
        return Ok(Record::NeverStarted);
    }
    let processors = allocated.or(requested.count()?);
    let memory = match requested_memory.kilobytes()? {
        None => used.kilobytes()?,
        known => known,
    };
    Ok(Record::Job(Arrival {
        job: job.required(job.whole()?)?,
        submit: submit.required(submit.time()?)?,
        run: run.time()?,
        estimate: estimate.time()?,
        processors,
        user: user.count()?,
        memory,
    }))
}

#[derive(Clone, Copy)]
struct Field<'a> {
    word: Word<'a>,
    name: &'static str,
    /// The value in billionths; `None` for -1.
    value: Option<u128>,
}

/// The number of parts of a unit: values are stored in billionths.
const PARTS: u128 = 1_000_000_000;

/// Reads a number such as 552.21, in billionths. Further digits are cut off. `None` for -1.
fn decimal(word: Word<'_>, name: &str) -> Result<Option<u128>, ImportError> {
    let wrong = || word.wrong(&format!("the {name}, a number from 0 on, or -1 if it is not known"));
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let (whole, fraction) = word.text.split_once('.').unwrap_or((word.text, "0"));
    if !is_digits(fraction) {
        return Err(wrong());
    }
    if whole == "-1" && fraction.bytes().all(|digit| digit == b'0') {
        return Ok(None);
    }
    if !is_digits(whole) {
        return Err(wrong());
    }
    let whole: u64 = whole.parse().map_err(|_| wrong())?;
    let digits = fraction.bytes().chain(std::iter::repeat(b'0')).take(9);
    let parts = digits.fold(0, |parts, digit| parts * 10 + u128::from(digit - b'0'));
    Ok(Some(u128::from(whole) * PARTS + parts))
}

impl Field<'_> {
    fn wrong(self, expected: &str) -> ImportError {
        self.word.wrong(&format!("the {}, {expected}", self.name))
    }

    fn required<T>(self, value: Option<T>) -> Result<T, ImportError> {
        value.ok_or_else(|| self.wrong("which must be known"))
    }

    fn whole(self) -> Result<Option<u64>, ImportError> {
        match self.value {
            None => Ok(None),
            // The number was read as 64 bits and a fraction, so it fits.
            Some(value) if value.is_multiple_of(PARTS) => Ok(u64::try_from(value / PARTS).ok()),
            Some(_) => Err(self.wrong("a whole number")),
        }
    }

    fn count(self) -> Result<Option<u32>, ImportError> {
        let narrow = |value| u32::try_from(value).map_err(|_| self.wrong("at most 4294967295"));
        self.whole()?.map(narrow).transpose()
    }

    /// The value as a time in seconds.
    fn time(self) -> Result<Option<Duration>, ImportError> {
        let narrow = |nanos| u64::try_from(nanos).map_err(|_| self.wrong("at most 584 years"));
        Ok(self.value.map(narrow).transpose()?.map(Duration::from_nanos))
    }

    fn kilobytes(self) -> Result<Option<Bytes>, ImportError> {
        let bytes = |value| u64::try_from(value * 1024 / PARTS).map_err(|_| self.wrong("at most 16 EiB"));
        Ok(self.value.map(bytes).transpose()?.map(Bytes))
    }
}
