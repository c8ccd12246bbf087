mod loose_descriptions;

use super::*;
use crate::TenantNames;
use basics::Timestamp;
use executor::SearchRequest;
use model::{Record, Signal, Stream, TimeRange};
use query_testkit::{NOW, StoppedClock, TENANT, new_logs, record, store_with_parts, text, unlimited_guard};
use record_store::RecordStore;
use std::sync::Arc;
use std::time::Duration;

/// A store of log records, and its index.
struct Logs {
    store: RecordStore,
    names: TenantNames,
    position: u64,
}

impl Logs {
    fn new() -> Logs {
        Logs::with_memory(&MemoryBudget::new(1 << 30))
    }

    fn with_memory(memory: &MemoryBudget) -> Logs {
        Logs { store: store_with_parts(), names: TenantNames::new(memory.clone()), position: 0 }
    }

    fn append(&mut self, records: &[Record]) {
        self.position += 1;
        self.store.append(vec![new_logs(self.position, records, None)]);
    }

    fn append_lines<T: AsRef<str>>(&mut self, service: &str, lines: impl IntoIterator<Item = T>) {
        let records: Vec<Record> = lines.into_iter().map(|line| log(service, line.as_ref())).collect();
        self.append(&records);
    }

    fn seal(&self) {
        assert!(self.store.freeze());
        self.store.seal().unwrap();
    }

    fn search_in(&mut self, environment: Option<&str>, text: &str) -> MessagesResult {
        let sources = NameSources { records: &[self.store.snapshot(TENANT)], metrics: None, clock: &StoppedClock };
        let environment = environment.map(|name| Environment(name.into()));
        let request = MessagesRequest { text: text.to_owned(), environment, limit: 10 };
        self.names.search_messages(&sources, &request, &unlimited_guard()).unwrap()
    }

    /// The records that the search of a message finds within its times.
    fn records(&self, message: &FoundMessage) -> Vec<Record> {
        let filter = search_lang::parse(&message.query, NOW).unwrap();
        let range = TimeRange { start: message.first, end: Timestamp(message.last.0 + 1) };
        let request = SearchRequest { filter, range, limit: 1_000, before: None, after_sequence: None };
        executor::search(&self.store.snapshot(TENANT), &request, &unlimited_guard()).unwrap().records
    }

    /// Checks the messages, each written as `service count text`, and that the search of each finds as many records.
    #[track_caller]
    fn check(&mut self, text: &str, want: &[&str]) {
        let result = self.search_in(None, text);
        assert_eq!(shown(&result), want, "text: {text}");
        assert_eq!(result.cut_short, None);
        for message in &result.messages {
            assert_eq!(self.records(message).len() as u64, message.count, "{}", message.query);
        }
    }
}

fn shown(result: &MessagesResult) -> Vec<String> {
    result.messages.iter().map(|found| format!("{} {} {}", found.service, found.count, found.text)).collect()
}

fn log(service: &str, line: &str) -> Record {
    let stream = Arc::new(Stream { resource: vec![("service.name".into(), text(service))], ..Stream::default() });
    Record { stream, ..record(line) }
}

fn seconds_ago(seconds: u64, mut record: Record) -> Record {
    record.position.time = NOW.saturating_sub(Duration::from_secs(seconds));
    record
}

/// A word without digits that differs for each number.
fn word(number: usize) -> String {
    const SYLLABLES: [&str; 20] = [
        "ba", "con", "de", "fi", "gra", "ho", "jun", "ka", "lo", "mer", "nu", "pre", "qui", "ro", "sta", "ti", "ul",
        "ve", "wor", "zy",
    ];
    [1, 20, 400, 8_000].map(|unit| SYLLABLES[number / unit % 20]).concat()
}

/// Lines that no rule joins.
fn distinct_lines(numbers: std::ops::Range<usize>) -> impl Iterator<Item = String> {
    numbers.map(|number| format!("{} request failed for {}", word(number), word(number * 7 + 1)))
}

#[test]
fn a_message_is_found_by_other_forms_of_its_words_and_in_spite_of_typing_errors() {
    let mut logs = Logs::new();
    logs.append_lines("payment", (0..3).map(|number| format!("charge ch_{number} failed: no rounding rule for KRW")));
    logs.append_lines("stock", ["connect ECONNREFUSED 127.0.0.1:5432", "재고가 부족하여 주문을 취소했습니다"]);
    let charge = ["payment 3 charge ch_<_> failed: no rounding rule for KRW"];
    for text in ["charge failure", "rounding rules", "ruonding", "chrage faield", "roun", "payment rule"] {
        logs.check(text, &charge);
    }
    logs.seal();
    logs.check("charge ch_77 failed: no rounding rule for KRW", &charge);
    logs.check("connection refused", &["stock 1 connect ECONNREFUSED <_>.<_>.<_>.<_>:<_>"]);
    for text in ["재고 부족", "주문이 취소됨", "재고부족으로", "주문 취솟", "제고 부족"] {
        logs.check(text, &["stock 1 재고가 부족하여 주문을 취소했습니다"]);
    }
    let has_all_words = ["재고부족", "재고 확인"].map(|text| logs.search_in(None, text).messages[0].has_all_words);
    assert_eq!(has_all_words, [true, false]);
    for text in ["", "payment", "4711", "the", "certificate"] {
        logs.check(text, &[]);
    }
}

#[test]
fn counts_and_times_cover_parts_and_the_head() {
    let mut logs = Logs::new();
    logs.append(&[7_200, 3_601].map(|seconds| seconds_ago(seconds, log("cart", "cache miss"))));
    logs.seal();
    let last = logs.search_in(None, "cache").messages[0].last;
    assert_eq!(last, NOW.saturating_sub(Duration::from_secs(3_601)));
    logs.append(&[log("cart", "cache miss"), log("web", "cache miss")]);
    logs.check("cache misses", &["cart 3 cache miss", "web 1 cache miss"]);
    logs.seal();
    logs.check("cache misses", &["cart 3 cache miss", "web 1 cache miss"]);
}

#[test]
fn the_search_of_a_message_leaves_out_longer_messages_with_its_words() {
    let mut logs = Logs::new();
    let long = format!("order 9 accepted {}", "with a remark, ".repeat(60));
    logs.append_lines("shop", ["order 1 accepted", "order 2 accepted", "order 3 was not accepted (a/b)\n", &long]);
    let result = logs.search_in(None, "accepted orders");
    let found: Vec<usize> = result.messages.iter().map(|message| logs.records(message).len()).collect();
    assert_eq!(found, [2, 1, 1]);
    assert_eq!(
        result.messages[0].query,
        r#"service=shop message:"order" message:"accepted" message:/^order \S* accepted$/"#
    );
}

#[test]
fn a_variable_of_several_words_does_not_let_a_search_find_a_longer_message() {
    let mut logs = Logs::new();
    let lines = ["Unpacking libc6 (1.2-3) ...", "Unpacking x11 v2 (1.2) ...", "Unpacking libz1 (2.5) over (2.4) ..."];
    logs.append_lines("apt", lines);
    let result = logs.search_in(None, "unpacking");
    let mut counts: Vec<_> =
        result.messages.iter().map(|message| (message.count, logs.records(message).len())).collect();
    counts.sort_unstable();
    assert_eq!(counts, [(1, 1), (2, 2)], "{:?}", result.messages);
}

#[test]
fn a_pattern_is_found_by_a_word_that_it_hides_and_counts_its_later_shapes() {
    let mut logs = Logs::new();
    logs.append_lines("web", distinct_lines(0..200));
    logs.append_lines(
        "bank",
        ["declined", "settled", "refunded", "held"].map(|word| format!("payment {word} by bank")),
    );
    logs.check("declined", &["bank 4 payment <_> by bank"]);
    logs.append_lines("bank", ["payment reversed by bank"]);
    logs.check("bank payments", &["bank 5 payment <_> by bank"]);
    assert_eq!(logs.names.messages[0].segments.len(), 2, "the large segment is not built again");
}

#[test]
fn an_exception_group_is_found_by_its_type_its_function_and_its_message() {
    let stack =
        "Traceback (most recent call last):\n  File \"/app/views.py\", line 7, in price\n    x\nKeyError: 'desk'";
    let attributes = [("exception.type", "KeyError"), ("exception.message", "'desk'"), ("exception.stacktrace", stack)];
    let attributes = attributes.map(|(key, value)| (key.into(), text(value))).into();
    let thrown = Record { attributes, ..log("shop", "unhandled") };
    let mut logs = Logs::new();
    logs.append(std::slice::from_ref(&thrown));
    logs.seal();
    logs.append(&[thrown]);
    for text in ["key errors", "pricing", "desk"] {
        logs.check(text, &["shop 2 KeyError in price (views.py): 'desk'"]);
    }
    let found = &logs.search_in(None, "desk").messages[0];
    assert!(found.exception_id.is_some() && found.signal == Signal::Logs);
}

#[test]
fn environments_stay_apart() {
    let mut logs = Logs::new();
    for (environment, line) in
        [("prod", "disk full"), ("prod", "disk full"), ("test", "disk full"), ("test", "disk slow")]
    {
        let resource =
            vec![("service.name".into(), text("db")), (model::ENVIRONMENT_KEYS[0].into(), text(environment))];
        logs.append(&[Record { stream: Arc::new(Stream { resource, ..Stream::default() }), ..record(line) }]);
    }
    logs.seal();
    assert_eq!(shown(&logs.search_in(Some("prod"), "disk")), ["db 2 disk full"]);
    assert_eq!(shown(&logs.search_in(None, "disk")), ["db 3 disk full", "db 1 disk slow"]);
    assert!(logs.search_in(Some("none"), "disk").messages.is_empty());
}

#[test]
fn a_message_goes_with_its_records() {
    let mut logs = Logs::new();
    logs.append_lines("web", distinct_lines(0..200).chain(["passport scanned".to_owned()]));
    logs.check("passport", &["web 1 passport scanned"]);
    logs.store = store_with_parts();
    logs.append_lines("web", ["ticket scanned"]);
    logs.check("passport", &[]);
    logs.check("scanned", &["web 1 ticket scanned"]);
    assert_eq!(logs.names.messages[0].catalog.len(), 1);
}

#[test]
fn at_the_memory_limit_the_oldest_messages_are_left_out_and_the_result_says_so() {
    let memory = MemoryBudget::new(100_000);
    let mut logs = Logs::with_memory(&memory);
    for (age, marker) in [(3, "oldest"), (2, "older"), (1, "newest")] {
        let lines = distinct_lines(age * 100..age * 100 + 60).chain([format!("{marker} entry")]);
        let records: Vec<Record> = lines.map(|line| seconds_ago(age as u64, log("web", &line))).collect();
        logs.append(&records);
        logs.seal();
    }
    let result = logs.search_in(None, "entry");
    assert_eq!(shown(&result), ["web 1 newest entry"]);
    assert!(result.is_truncated);
    assert!((1..=50_000).contains(&memory.used_bytes()));
}

mod suite_limits {
    use super::*;

    fn cpu_time() -> Duration {
        service::telemetry::thread_cpu_time().unwrap()
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_keystroke_takes_at_most_20_ms_among_50_000_patterns() {
        // The share of a tenant in a budget of 1 GiB.
        let mut logs = Logs::with_memory(&MemoryBudget::new(64 << 20));
        for start in (0..50_000).step_by(5_000) {
            logs.append_lines(&format!("service-{}", word(start)), distinct_lines(start..start + 5_000));
        }
        let started = cpu_time();
        assert!(!logs.search_in(None, "").is_truncated);
        println!("indexing took {:?}", cpu_time() - started);
        assert_eq!(logs.names.messages[0].segments[0].documents.len(), 50_000);

        let typed = format!("reqeust failure for {} while conecting to {}", word(4_711), word(4_711 * 7 + 1));
        let mut slowest = Duration::ZERO;
        for end in 1..=typed.len() {
            // A new pattern arrives before each run. The fastest run leaves out the rare merge of larger segments.
            let runs = [0, 1, 2].map(|run| {
                logs.append_lines("web", [format!("{} arrived", word(60_000 + 3 * end + run))]);
                let started = cpu_time();
                logs.search_in(None, &typed[..end]);
                cpu_time() - started
            });
            slowest = slowest.max(runs.into_iter().min().unwrap());
        }
        println!("the slowest keystroke took {slowest:?}");
        assert!(logs.search_in(None, &typed).messages[0].text.starts_with(&word(4_711)));
        assert!(slowest <= Duration::from_millis(20), "{slowest:?}");
    }
}
