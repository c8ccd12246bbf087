//! The command line of `bench bucket`.

use std::num::NonZeroU32;
use std::path::PathBuf;

const RECORDS_DEFAULT: u64 = 1_200_000;
/// Two collectors and the store keep up with this on two cores.
const RATE_DEFAULT: u64 = 80_000;
const ALLOWED: &str = "allowed: cpu, cold, seen, wait, failover (all by default), --records N, --rate N (records a \
                       second), --minio PROGRAM, --before BINARY";
const FIGURES: [(&str, Figure); 5] = [
    ("cpu", Figure::Cpu),
    ("cold", Figure::Cold),
    ("seen", Figure::Seen),
    ("wait", Figure::Wait),
    ("failover", Figure::Failover),
];

/// What can be measured alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Figure {
    /// Processor time of two collectors over that of one.
    Cpu,
    /// Queries of parts that are only in the bucket.
    Cold,
    /// The time until another collector finds a record.
    Seen,
    /// The time of an acknowledgement that waits for the bucket.
    Wait,
    /// The time until the others have taken over from a killed collector.
    Failover,
}

/// The settings of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BucketSettings {
    /// What is measured, in this order.
    pub figures: Vec<Figure>,
    /// Log records for [`Figure::Cpu`] and [`Figure::Cold`].
    pub records: u64,
    /// Records a second for [`Figure::Cpu`].
    pub rate: u64,
    /// The program of MinIO; `None` is that of `OUTRIGGER_MINIO`, or `minio` on the path.
    pub minio: Option<PathBuf>,
    /// The binary of an older build, which is measured too.
    pub before: Option<PathBuf>,
}

impl BucketSettings {
    /// Reads the arguments after the name of the measurement; the error says what is allowed.
    pub fn parse(arguments: &[String]) -> Result<BucketSettings, String> {
        let mut settings = BucketSettings {
            figures: Vec::new(),
            records: RECORDS_DEFAULT,
            rate: RATE_DEFAULT,
            minio: None,
            before: None,
        };
        let mut words = arguments.iter();
        while let Some(word) = words.next() {
            let mut value = || words.next().ok_or_else(|| format!("{word} needs a value; {ALLOWED}"));
            let number = |text: &String| {
                text.parse().map(NonZeroU32::get).map_err(|_| format!("{word} {text} is not a number above 0"))
            };
            let path = |text: &String| std::path::absolute(text).map_err(|error| format!("{word} {text}: {error}"));
            match word.as_str() {
                "--records" => settings.records = number(value()?)?.into(),
                "--rate" => settings.rate = number(value()?)?.into(),
                "--minio" => settings.minio = Some(path(value()?)?),
                "--before" => settings.before = Some(path(value()?)?),
                _ => match FIGURES.iter().find(|(name, _)| name == word) {
                    Some((_, figure)) if settings.figures.contains(figure) => {}
                    Some((_, figure)) => settings.figures.push(*figure),
                    None => return Err(format!("{word} is not known; {ALLOWED}")),
                },
            }
        }
        if settings.figures.is_empty() {
            settings.figures = FIGURES.map(|(_, figure)| figure).into();
        }
        Ok(settings)
    }
}

#[cfg(test)]
mod tests;
