use crate::archive::{ArchiveWriter, Member};
use crate::summary::IncidentSummary;
use crate::{IncidentError, read_incident};

const SAMPLE: &[u8] = include_bytes!("../../../../tests/formats/incident-1/orders.incident");

fn read_error(file: &[u8]) -> IncidentError {
    read_incident(file, &mut |_| {}).expect_err("the file is refused")
}

fn build_file(members: &[(Member, &[u8])]) -> Vec<u8> {
    let mut archive = ArchiveWriter::new(Vec::new()).unwrap();
    for (member, bytes) in members {
        archive.add(*member, bytes).unwrap();
    }
    archive.finish().unwrap()
}

#[test]
fn a_file_that_is_cut_off_anywhere_is_refused() {
    read_incident(SAMPLE, &mut |_| {}).unwrap();
    for length in (0..SAMPLE.len()).step_by(37).chain(SAMPLE.len() - 8..SAMPLE.len()) {
        read_error(&SAMPLE[..length]);
    }
}

#[test]
fn altered_bytes_do_not_panic() {
    let archive = zstd::decode_all(SAMPLE).unwrap();
    for index in (0..archive.len()).step_by(archive.len() / 300) {
        let mut altered = archive.clone();
        altered[index] ^= 1 << (index % 8);
        let file = zstd::bulk::compress(&altered, 1).unwrap();
        basics::ignore_error(read_incident(&*file, &mut |_| {}), "only a panic is a failure");
    }
}

#[test]
fn a_newer_format_and_a_foreign_file_are_told_apart() {
    let mut archive = zstd::decode_all(SAMPLE).unwrap();
    archive[512 + "outrigger incident ".len()] = b'2';
    assert!(matches!(read_error(&zstd::encode_all(&*archive, 1).unwrap()), IncidentError::Newer(2)));
    assert!(matches!(read_error(&[b'x'; 2_000]), IncidentError::Foreign));
}

#[test]
fn a_bomb_is_refused() {
    let large = vec![0; crate::limits::INCIDENT_MEMBER_BYTES_MAX + 1];
    assert!(matches!(read_error(&build_file(&[(Member::Logs, &large)])), IncidentError::TooLarge));
    assert!(matches!(read_error(&build_file(&vec![(Member::Logs, &[][..]); 70_000])), IncidentError::TooLarge));
}

#[test]
fn a_view_cannot_lead_elsewhere_or_control_the_terminal() {
    let findings = serde_json::to_vec(&read_incident(SAMPLE, &mut |_| {}).unwrap().findings).unwrap();
    let read = |view: &str| {
        let start = "2026-01-01T00:00:00Z".to_owned();
        let end = "2026-01-01T01:00:00Z".to_owned();
        let summary = IncidentSummary { start, end, view: view.to_owned(), ..IncidentSummary::default() };
        let file =
            build_file(&[(Member::Findings, &findings), (Member::Summary, &serde_json::to_vec(&summary).unwrap())]);
        read_incident(&*file, &mut |_| {}).is_ok()
    };
    assert_eq!(["/ui/logs?q=a", "@evil.example/ui/", "/ui/\x1b[2J"].map(read), [true, false, false]);
    assert_eq!(["/ui/logs?q=/../", "/ui/..//evil.example", "/ui/%2E.\\api"].map(read), [true, false, false]);
}
