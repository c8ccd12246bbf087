//! The notification log: what each webhook and chat has been told, so that a restart repeats nothing, and when each
//! receiver first accepted an alert.
//! docs/formats/notifications.md draws its file.
//!
//! It is written after a delivery. A crash in between repeats a message, and never loses one.

use super::first_deliveries::{FirstDeliveries, FirstDelivery};
use super::route::{AlertKey, Notice};
use basics::{ByteReader, Disk, StateFile, StateFormat, StateLayout, error_chain};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

const FILE: &str = "notifications";
const FORMAT: StateFormat = StateFormat {
    magic: *b"OTRNOTIF",
    version: 1,
    bytes_max: 64 << 20,
    layout: StateLayout::Mirrored { spare_bytes: 16 << 10 },
};

/// Stands in the place of a receiver's id after the last notice. The [`Appendix`] follows.
const END_OF_NOTICES: u64 = 0;
const APPENDIX_VERSION: u32 = 1;

/// The log of each receiver, by its id.
pub(super) type Notices = BTreeMap<u64, ReceiverLog>;

/// What one receiver has accepted.
#[derive(Debug, Default)]
pub(super) struct ReceiverLog {
    /// Empty for an Alertmanager.
    pub(super) notices: Vec<(AlertKey, Notice)>,
    pub(super) first_deliveries: Vec<FirstDelivery>,
}

/// The part of the file that is JSON.
#[derive(Serialize, Deserialize)]
struct Appendix {
    version: u32,
    /// By the id of the receiver.
    first_deliveries: BTreeMap<u64, Vec<FirstDelivery>>,
}

/// The file of the notification log.
pub(crate) struct NotificationLog {
    file: StateFile,
    is_failing: bool,
}

impl ReceiverLog {
    /// Where the log lacks the first delivery of a firing alert, its last message stands for it.
    pub(super) fn restore_first_deliveries(&self) -> FirstDeliveries {
        let firing = self.notices.iter().filter(|(_, notice)| !notice.is_resolved);
        let last = firing.map(|&((fingerprint, fired_ms), notice)| FirstDelivery {
            fingerprint,
            fired_ms,
            accepted_ms: notice.sent_ms,
        });
        FirstDeliveries::new(last.chain(self.first_deliveries.iter().copied()))
    }
}

impl NotificationLog {
    /// The log in a data directory.
    pub(crate) fn new(disk: Arc<dyn Disk>, data_dir: &Path) -> NotificationLog {
        NotificationLog { file: StateFile::new(disk, data_dir.join(FILE), FORMAT), is_failing: false }
    }

    /// Empty if the file cannot be read, which is logged.
    pub(super) fn read(&mut self) -> Notices {
        let bytes = self.file.read().map_err(|error| error_chain(&error));
        let notices = bytes.and_then(|bytes| decode(&bytes.unwrap_or_default()).ok_or("it is malformed".to_owned()));
        notices.unwrap_or_else(|error| {
            tracing::warn!(error, "cannot read the notification log; firing alerts are sent again");
            Notices::new()
        })
    }

    /// A failure is logged once.
    pub(super) fn write(&mut self, notices: &Notices) {
        let written = self.file.write(&encode(notices));
        if let Err(error) = &written
            && !self.is_failing
        {
            tracing::warn!(error = error_chain(error), "cannot save the notification log; a restart may repeat alerts");
        }
        self.is_failing = written.is_err();
    }
}

pub(super) fn encode(notices: &Notices) -> Vec<u8> {
    let mut out = Vec::new();
    for (receiver, log) in notices {
        for ((fingerprint, fired_ms), Notice { is_resolved, sent_ms }) in &log.notices {
            out.extend([receiver.to_le_bytes(), fingerprint.to_le_bytes()].as_flattened());
            out.extend([fired_ms.to_le_bytes(), sent_ms.to_le_bytes()].as_flattened());
            out.push(u8::from(*is_resolved));
        }
    }
    let first_deliveries = notices.iter().map(|(receiver, log)| (*receiver, log.first_deliveries.clone())).collect();
    let appendix = Appendix { version: APPENDIX_VERSION, first_deliveries };
    out.extend(END_OF_NOTICES.to_le_bytes());
    serde_json::to_writer(&mut out, &appendix).expect("numbers are written to memory");
    out
}

pub(super) fn decode(bytes: &[u8]) -> Option<Notices> {
    let mut input = ByteReader(bytes);
    let mut notices = Notices::new();
    while !input.0.is_empty() {
        let receiver = input.u64()?;
        if receiver == END_OF_NOTICES {
            let appendix: Appendix = serde_json::from_slice(input.0).ok()?;
            if appendix.version != APPENDIX_VERSION {
                return None;
            }
            for (receiver, first_deliveries) in appendix.first_deliveries {
                notices.entry(receiver).or_default().first_deliveries = first_deliveries;
            }
            break;
        }
        let key = (input.u64()?, input.i64()?);
        let sent_ms = input.i64()?;
        notices
            .entry(receiver)
            .or_default()
            .notices
            .push((key, Notice { is_resolved: input.take(1)? != [0], sent_ms }));
    }
    Some(notices)
}
