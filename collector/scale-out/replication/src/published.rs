//! Reads what a collector has published: its log objects, its states, and where its log ends.
//!
//! Only the list of states is used, and only as a place to start. The end of the log is found by asking for numbers, which have no
//! gaps from the first object of a state on.
//!
//! Start at [`find_end`].

use crate::format::{FormatError, LogObject, SideFile, State, StateName};
use crate::keys::{self, Folder, Section};
use crate::limits::OBJECT_BYTES_MAX;
use basics::ErrorClass;
use bucket::{Bucket, BucketError, Key};
use bytes::Bytes;
use model::Telemetry;

/// The end of a collector's log.
#[derive(Debug, Clone)]
pub struct LogEnd {
    /// The number of the last log object.
    pub number: u64,
    /// That object.
    pub last: LogObject,
    /// The state that it names.
    pub state: State,
}

/// Why something that a collector has published cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The bucket failed.
    #[error(transparent)]
    Bucket(#[from] BucketError),
    /// An object cannot be decoded.
    #[error("cannot read {key} in the bucket")]
    Format {
        /// The object.
        key: Key,
        /// What is wrong with it.
        source: FormatError,
    },
    /// An object is gone although another one names it.
    #[error("{key} is missing from the bucket; check that no lifecycle rule deletes objects there")]
    Missing {
        /// The object.
        key: Key,
    },
}

impl ReadError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            ReadError::Bucket(error) => error.class(),
            ReadError::Format { .. } | ReadError::Missing { .. } => ErrorClass::Corrupt,
        }
    }
}

/// Finds the last log object of a collector and the state in force. `None` when it has published nothing.
pub async fn find_end(bucket: &Bucket, folder: &Folder) -> Result<Option<LogEnd>, ReadError> {
    let mut names = state_names(bucket, folder).await?;
    while let Some(name) = names.pop() {
        // A run that crashed or lost its name leaves a state that no log object names.
        if let Some(first) = read_log(bucket, folder, name.number).await?.filter(|first| first.state == name) {
            let (number, last) = last_from(bucket, folder, name.number, first).await?;
            let state = read_state(bucket, folder, last.state).await?;
            return Ok(Some(LogEnd { number, last, state }));
        }
    }
    Ok(None)
}

/// Lists the states of a collector, the oldest first. Some may not be named by any log object.
pub(crate) async fn state_names(bucket: &Bucket, folder: &Folder) -> Result<Vec<StateName>, BucketError> {
    let listed = bucket.list(&folder.section(Section::State)).await?;
    let mut names: Vec<StateName> = listed.iter().filter_map(|object| keys::parse_state_name(&object.name)).collect();
    names.sort_unstable();
    Ok(names)
}

/// Reads a log object; `None` when there is none with this number.
pub async fn read_log(bucket: &Bucket, folder: &Folder, number: u64) -> Result<Option<LogObject>, ReadError> {
    let key = folder.log(number);
    let bytes = bucket.get(&key, OBJECT_BYTES_MAX).await?;
    bytes.map(|bytes| LogObject::decode(&bytes)).transpose().map_err(|source| ReadError::Format { key, source })
}

/// Reads a state that a log object names.
pub async fn read_state(bucket: &Bucket, folder: &Folder, name: StateName) -> Result<State, ReadError> {
    let key = folder.state(name);
    let Some(bytes) = bucket.get(&key, OBJECT_BYTES_MAX).await? else { return Err(ReadError::Missing { key }) };
    State::decode(&bytes).map_err(|source| ReadError::Format { key, source })
}

/// Reads and verifies a side file that a state names.
pub async fn read_side_file(
    bucket: &Bucket,
    folder: &Folder,
    signal: Telemetry,
    file: &SideFile,
) -> Result<Bytes, ReadError> {
    let key = folder.side_file(signal, file);
    let Some(bytes) = bucket.get(&key, OBJECT_BYTES_MAX).await? else { return Err(ReadError::Missing { key }) };
    file.verify(&bytes).map(|()| bytes).map_err(|source| ReadError::Format { key, source })
}

/// Doubles its step until a number is missing, then halves it.
async fn last_from(
    bucket: &Bucket,
    folder: &Folder,
    mut number: u64,
    mut last: LogObject,
) -> Result<(u64, LogObject), ReadError> {
    let mut step = 1_u64;
    let mut is_growing = true;
    while step > 0 {
        match read_log(bucket, folder, number.saturating_add(step)).await? {
            Some(found) => {
                number = number.saturating_add(step);
                last = found;
            }
            None => is_growing = false,
        }
        step = if is_growing { step << 1 } else { step / 2 };
    }
    Ok((number, last))
}
