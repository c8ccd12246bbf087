//! The levels that a collector learns from the lines of each sender.

use crate::otlp::records::decode;
use crate::tests::build::{RECEIVED, attribute, map, request, string};
use basics::{TenantId, Timestamp};
use log_parser::layout::SenderLayouts;
use log_parser::limits::{SENDER_LAYOUT_UNUSED_MAX, SENDER_LINES};
use log_parser::{Bounds, fill_with_layouts};
use model::{Level, Severity, Signal};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use opentelemetry_proto::tonic::resource::v1::Resource;
use prost::Message;

pub(crate) struct Collector {
    layouts: SenderLayouts,
    tenant: TenantId,
    pub(crate) now: Timestamp,
}

impl Collector {
    pub(crate) fn new() -> Collector {
        Collector { layouts: SenderLayouts::default(), tenant: TenantId(16), now: RECEIVED }
    }

    /// Receives lines in one request, and returns the level of each.
    pub(crate) fn levels(&self, service: &str, lines: &[String]) -> Vec<Option<Level>> {
        self.receive(service, lines.iter().map(|line| record(line)).collect())
    }

    fn receive(&self, service: &str, records: Vec<LogRecord>) -> Vec<Option<Level>> {
        let mut request = request(records);
        let attributes = vec![attribute("service.name", string(service))];
        request.resource_logs[0].resource = Some(Resource { attributes, ..Resource::default() });
        let mut batch = decode(Signal::Logs, &request.encode_to_vec(), &[]).unwrap();
        let bounds = Bounds { received: self.now, oldest: Timestamp(0), head_bytes: u64::MAX };
        fill_with_layouts(&mut batch, &bounds, Some(self.layouts.for_tenant(self.tenant)));
        batch.severity.iter().map(|number| Severity(*number).level()).collect()
    }

    fn level(&self, service: &str, line: &str) -> Option<Level> {
        self.levels(service, &[line.to_owned()])[0]
    }
}

fn record(line: &str) -> LogRecord {
    LogRecord { body: Some(string(line)), ..LogRecord::default() }
}

/// Lines of a format with the words `LEVEL` and `NUMBER`. Every fourth is an error.
fn lines(format: &str, count: usize) -> Vec<String> {
    let line = |number: usize| {
        let level = if number % 4 == 3 { "E" } else { "I" };
        format.replace("LEVEL", level).replace("NUMBER", &number.to_string())
    };
    (0..count).map(line).collect()
}

fn errors(levels: &[Option<Level>]) -> usize {
    levels.iter().filter(|level| **level == Some(Level::Error)).count()
}

const COLUMNS: &str = "07:59:00|till|LEVEL|order NUMBER";
const FAILURE: &str = "07:59:30|till|E|no answer";

#[test]
fn a_layout_serves_its_first_request_and_later_ones_but_no_other_service_or_tenant() {
    let mut collector = Collector::new();
    assert_eq!(collector.level("shop", FAILURE), None);
    assert_eq!(errors(&collector.levels("shop", &lines(COLUMNS, 20))), 5);
    assert_eq!(collector.level("shop", FAILURE), Some(Level::Error));
    assert_eq!(collector.level("bank", FAILURE), None);
    collector.tenant = TenantId(17);
    assert_eq!(collector.level("shop", FAILURE), None);
}

#[test]
fn the_files_of_one_service_have_layouts_of_their_own_whatever_their_date() {
    let collector = Collector::new();
    let in_file = |name: &str, line: &str| LogRecord {
        attributes: vec![attribute("log.file.name", string(name))],
        ..record(line)
    };
    let mut records = Vec::new();
    for (first, second) in lines(COLUMNS, 20).iter().zip(lines("LEVEL 07:59:00 job NUMBER", 20)) {
        records.extend([in_file("till.2027-01-15.log", first), in_file("jobs.log", &second)]);
    }
    assert_eq!(errors(&collector.receive("shop", records)), 10);
    assert_eq!(collector.receive("shop", vec![in_file("till.2027-01-16.log", FAILURE)]), [Some(Level::Error)]);
}

#[test]
fn a_line_is_read_within_the_wrapper_of_an_agent() {
    let wrapped = |line: &String| {
        let body = map(vec![attribute("log", string(line)), attribute("stream", string("stdout"))]);
        LogRecord { body: Some(body), ..LogRecord::default() }
    };
    assert_eq!(errors(&Collector::new().receive("shop", lines(COLUMNS, 20).iter().map(wrapped).collect())), 5);
}

#[test]
fn a_level_that_was_sent_is_kept() {
    let collector = Collector::new();
    collector.levels("shop", &lines(COLUMNS, 20));
    let sent = LogRecord { severity_number: 5, ..record(FAILURE) };
    assert_eq!(collector.receive("shop", vec![sent]), [Some(Level::Debug)]);
}

#[test]
fn words_of_a_few_messages_are_no_levels_however_often_they_are_seen() {
    let collector = Collector::new();
    let prose = ["07:59:00 no error found", "07:59:01 the warning light is off"].map(str::to_owned);
    for _ in 0..SENDER_LINES {
        assert_eq!(collector.levels("shop", &prose), [None, None]);
    }
}

#[test]
fn flags_drives_prose_and_tables_are_no_levels() {
    let cases: [&[&str]; 9] = [
        &["07:59:00|gate|E|car NUMBER", "07:59:00|gate|W|car NUMBER"],
        &["07:59:00 Alert sent to NUMBER", "07:59:00 Notice mailed to NUMBER", "07:59:00 Critical section NUMBER"],
        &["07:59:00 volume D: NUMBER% used", "07:59:00 volume E: NUMBER% used", "07:59:00 volume F: NUMBER% used"],
        &["07:59:00|kim|T|login NUMBER", "07:59:00|lee|F|login NUMBER"],
        &["07:59:00 Log rotated NUMBER", "07:59:00 System check NUMBER passed", "07:59:00 Error count is NUMBER"],
        &["07:59:00 Error count is NUMBER", "07:59:00 Warning light NUMBER is off", "07:59:00 order NUMBER paid"],
        &["07:59:00 job NUMBER success", "07:59:00 job NUMBER fail"],
        &["10000NUMBER,kim,I", "10000NUMBER,lee,E"],
        &["Error 10000NUMBER is harmless", "Warning 10000NUMBER is harmless"],
    ];
    for formats in cases {
        let numbered = formats.iter().cycle().zip(0..2 * SENDER_LINES);
        let lines: Vec<_> = numbered.map(|(format, number)| format.replace("NUMBER", &number.to_string())).collect();
        for request_lines in [1, lines.len()] {
            let collector = Collector::new();
            let mut levels = lines.chunks(request_lines).flat_map(|request| collector.levels("shop", request));
            assert_eq!(levels.find(Option::is_some), None, "{formats:?}");
        }
    }
}

#[test]
fn a_sentence_in_the_place_of_the_level_has_none_unless_the_levels_look_the_same() {
    let collector = Collector::new();
    assert_eq!(errors(&collector.levels("letters", &lines("07:59:00 LEVEL order NUMBER", 2 * SENDER_LINES))), 32);
    assert_eq!(collector.level("letters", "07:59:30 Fatal errors: none"), None);
    collector.levels("words", &lines("07:59:00 Info  order NUMBER", 2 * SENDER_LINES));
    assert_eq!(collector.level("words", "07:59:30 Error no answer"), Some(Level::Error));
}

#[test]
fn a_level_that_is_spelled_out_is_preferred_to_a_letter_before_it() {
    let mut lines = lines("07:59:00;LEVEL;DEBU;order NUMBER", 20);
    lines.push("07:59:30;I;ERRO;no answer".to_owned());
    let levels = Collector::new().levels("shop", &lines);
    assert_eq!(levels[..20], [Some(Level::Debug); 20]);
    assert_eq!(levels[20], Some(Level::Error));
}

#[test]
fn a_new_format_is_learned_once_the_old_one_has_stopped_helping() {
    for old_format in [COLUMNS, "07:59:00 listening on port NUMBER"] {
        let mut collector = Collector::new();
        collector.levels("shop", &lines(old_format, 2 * SENDER_LINES));
        let deployed = lines("LEVEL 07:59:00 job NUMBER", 2 * SENDER_LINES);
        assert_eq!(errors(&collector.levels("shop", &deployed)), 0);
        collector.now = collector.now.saturating_add(2 * SENDER_LAYOUT_UNUSED_MAX);
        assert_eq!(errors(&collector.levels("shop", &deployed)), deployed.len() / 4, "{old_format}");
    }
}
