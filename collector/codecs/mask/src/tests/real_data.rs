//! The default masks nothing in what real programs have written: logs of two dozen loggers, crashes, and recorded telemetry.

use super::credentials::{DEFAULT, by_default};
use crate::{RequestForm, mask_text};
use basics::Timestamp;
use codecs::otlp::records::RecordLimits;
use model::Telemetry;
use std::fs;
use std::path::{Path, PathBuf};

const FOLDERS: [&str; 5] = [
    "tests/real-input/loggers/pods/",
    "tests/real-input/recorded/",
    "collector/codecs/test_data/",
    "collector/query/insights/test_data/",
    "collector/query/findings/test_data/recorded/",
];

fn files_in(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    fs::read_dir(path).unwrap().flat_map(|entry| files_in(&entry.unwrap().path())).collect()
}

/// The request that a file of OTLP's JSON holds.
fn request_in(text: &str) -> Option<(Telemetry, Vec<u8>)> {
    let signals = [
        ("resourceLogs", Telemetry::Logs),
        ("resourceSpans", Telemetry::Spans),
        ("resourceMetrics", Telemetry::Metrics),
    ];
    let (_, signal) = signals.into_iter().find(|(key, _)| text.contains(key))?;
    let limits = RecordLimits {
        signal,
        records_max: 100_000,
        record_bytes_max: 1 << 20,
        attributes_max: 1_000,
        depth_max: 16,
        oldest: Timestamp::MIN,
        newest: Timestamp::MAX,
    };
    let mut request = Vec::new();
    codecs::otlp_json::to_protobuf(text.as_bytes(), &limits, &mut request).ok()?;
    Some((signal, request))
}

#[test]
fn the_default_leaves_real_logs_and_telemetry_as_they_are() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    let files: Vec<PathBuf> = FOLDERS.iter().flat_map(|folder| files_in(&root.join(folder))).collect();
    let mut requests = 0;
    for file in &files {
        let text = String::from_utf8_lossy(&fs::read(file).unwrap()).into_owned();
        if let Some((signal, request)) = request_in(&text) {
            requests += 1;
            assert_eq!(by_default(RequestForm::Otlp(signal), &request), None, "{}", file.display());
        }
        for line in text.lines() {
            assert_eq!(mask_text(&[&DEFAULT], line), line, "{}", file.display());
        }
    }
    assert!(files.len() >= 70 && requests >= 20, "{} files, {requests} requests", files.len());
}
