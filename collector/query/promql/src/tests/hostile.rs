//! Valid queries that want too much: nested, repeated, enlarged. Each is answered or refused within its memory, and lets others work.

use super::memory::{Memory, histogram};
use crate::{Alone, Engine, PromqlError, Query, Settings, Steps};
use model::{BucketLayout, NAME_LABEL, NativeHistogram, QueryWatch, ResetHint, SeriesError};
use std::sync::atomic::{AtomicIsize, Ordering};
use std::time::{Duration, Instant};
use testkit::allocation::{CountingAllocator, measure};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

const MIB: usize = 1 << 20;
/// What a query may hold, and what it may take in fact: what is not worth counting has some room.
const BUDGET_BYTES: usize = 24 * MIB;
const PEAK_BYTES_MAX: u64 = 32 << 20;
/// Time that a query may take beyond its deadline. Unoptimised code is far slower.
const OVERRUN_MAX: Duration = Duration::from_secs(if cfg!(debug_assertions) { 30 } else { 1 });
const DEADLINE: Duration = Duration::from_millis(100);
/// For queries whose other limit is meant, on a machine that is busy.
const TIMEOUT: Duration = testkit::DEADLINE;

/// Holds a query to its memory and its time.
struct Budget {
    held: AtomicIsize,
    begun: Instant,
    deadline: Duration,
}

impl Budget {
    fn new(deadline: Duration) -> Budget {
        Budget { held: AtomicIsize::new(0), begun: Instant::now(), deadline }
    }
}

impl QueryWatch for Budget {
    fn worked(&self, _samples: usize) -> Result<(), SeriesError> {
        if self.begun.elapsed() > self.deadline { Err(SeriesError::Stopped("deadline".to_owned())) } else { Ok(()) }
    }

    fn holds(&self, bytes: isize) -> Result<(), SeriesError> {
        let held = self.held.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let fits = bytes <= 0 || held <= isize::try_from(BUDGET_BYTES).unwrap();
        if fits { Ok(()) } else { Err(SeriesError::Stopped("memory".to_owned())) }
    }
}

/// 2,000 series of two metrics with labels of usual length.
fn dataset() -> Memory {
    let mut memory = Memory::default();
    for number in 0..2_000u32 {
        let name = if number % 2 == 0 { "a_total" } else { "b" };
        let pod = format!("service-{number}-5f7d8c9b4-x2x{number}");
        let job = format!("job-{}", number % 7);
        let values = (0..60).map(|sample| f64::from(number * 7 + sample)).collect::<Vec<f64>>();
        let times_ms = (0..60).map(|sample| sample * 10_000).collect();
        let labels = super::memory::labels(&[(NAME_LABEL, name), ("pod", &pod), ("job", &job), ("zone", "a")]);
        memory.series.push((labels, model::Samples::floats(times_ms, values)));
    }
    memory.series.sort_by(|left, right| left.0.cmp(&right.0));
    memory
}

/// Asks a query with a short deadline, checks that it ends in time, and says how it ended.
#[track_caller]
fn ask(memory: &Memory, text: &str) -> Result<(), PromqlError> {
    let begun = Instant::now();
    let outcome = ask_within(memory, text, DEADLINE);
    let took = begun.elapsed();
    assert!(took <= DEADLINE + OVERRUN_MAX, "{took:?} for {text:.120}: {outcome:?}");
    outcome
}

#[track_caller]
fn ask_within(memory: &Memory, text: &str, deadline: Duration) -> Result<(), PromqlError> {
    let settings = Settings::default();
    let watch = Budget::new(deadline);
    let (outcome, taken) = measure(|| {
        let query = Query::parse_under(text, &watch)?;
        let engine = Engine { source: memory, watch: &watch, workers: &Alone, settings: &settings };
        engine.range(&query, Steps { first_ms: 0, last_ms: 600_000, step_ms: 1_000 }).map(drop)
    });
    let shown: String = text.chars().take(120).collect();
    let peak = taken.peak_bytes / (1 << 20);
    assert!(taken.peak_bytes <= PEAK_BYTES_MAX, "{peak} MiB for {shown}: {outcome:?}");
    outcome
}

/// Histograms of the largest size at the highest scale. No two of `apart` and `deltas` have a bucket in common.
fn histogram_dataset() -> Memory {
    let mut memory = Memory::default();
    let wide = |first: i32, hint, count: f64| histogram(20, hint, (0..4_096).map(|index| (first + index * 3, count)));
    for number in 0..40 {
        let pod = number.to_string();
        let apart = (0..3).map(|sample| wide(number * 20_000, ResetHint::Unknown, f64::from(1 + sample)));
        memory.add_histograms(&[(NAME_LABEL, "apart"), ("pod", &pod)], 200_000, apart);
        // Few buckets between many bounds, of which each pair of series shares nearly all.
        let layout = BucketLayout::Custom((0..4_000).filter(|bound| *bound != number).map(f64::from).collect());
        let custom = NativeHistogram { layout, ..histogram(0, ResetHint::Unknown, [(7, 1.0)].into_iter()) };
        memory.add_histograms(&[(NAME_LABEL, "custom"), ("pod", &pod)], 200_000, std::iter::repeat_n(custom, 3));
    }
    memory.add_histograms(
        &[(NAME_LABEL, "deltas")],
        10_000,
        (0..60).map(|at| wide(at * 20_000, ResetHint::Delta, 1.0)),
    );
    let steady = (0..60).map(|sample| wide(0, ResetHint::NotReset, f64::from(1 + sample)));
    memory.add_histograms(&[(NAME_LABEL, "steady")], 10_000, steady);
    memory
}

/// Counts how often work is reported.
#[derive(Default)]
struct Reports(AtomicIsize);

impl QueryWatch for Reports {
    fn worked(&self, _samples: usize) -> Result<(), SeriesError> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    fn holds(&self, _bytes: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

#[test]
fn a_sort_by_many_labels_can_end_after_each() {
    let mut memory = Memory::default();
    let watch = Reports::default();
    let settings = Settings::default();
    for pod in ["1", "2"] {
        memory.add(&[(NAME_LABEL, "a"), ("pod", pod)], 1, &[1.0]);
    }
    let query = Query::parse(&format!("sort_by_label(a{})", ", 'pod'".repeat(1_000))).unwrap();
    Engine { source: &memory, watch: &watch, workers: &Alone, settings: &settings }.instant(&query, 0).unwrap();
    assert!(watch.0.into_inner() >= 1_000);
}

#[test]
fn label_replace_refuses_work_that_it_could_not_interrupt() {
    let mut memory = Memory::default();
    memory.add(&[(NAME_LABEL, "a"), ("long", &"x".repeat(100_000))], 1, &[1.0]);
    let replace = |replacement: &str, pattern: &str| {
        let text = format!("label_replace(a, 'new', '{replacement}', 'long', '{pattern}')");
        memory.instant(&text, 0, &Settings::default()).map(drop).map_err(|error| error.to_string())
    };
    assert_eq!(replace("$1", "(x).*"), Ok(()));
    for refused in [replace("$1", "(y[xy]{900})"), replace(&"$1".repeat(500), "(y.*)")] {
        assert!(refused.unwrap_err().contains("too long for this label_replace()"));
    }
}

#[test]
fn classes_groups_and_matchers_have_limits() {
    let memory = dataset();
    let refused = |text: String, why: &str| {
        let error = ask_within(&memory, &text, TIMEOUT).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    };
    refused(format!("b{{pod=~`(?i){}`}}", r"[\s\S]".repeat(20)), "too many large character classes");
    refused(format!("b{{pod=~`{}`}}", r"\pL".repeat(600)), "too many large character classes");
    refused(format!("label_replace(b, `z`, `$1`, `pod`, `{}`)", "(a)".repeat(33)), "more than 32 groups");
    refused(format!("b{{{}}}", "pod=~`.+`,".repeat(200)), "at most 128 matchers");
}

#[test]
fn what_dashboards_send_is_below_the_limits() {
    let pods: Vec<String> =
        (0..2_500u32).map(|pod| format!("{:08x}-checkout-x2x", pod.wrapping_mul(0x9e37_79b9))).collect();
    for pattern in
        [format!("({})", pods.join("|")), format!("({})", pods[..500].join(")|(")), "(?i)[a-z]+-\\w+.*".to_owned()]
    {
        Query::parse_under(&format!("b{{pod=~`{pattern}`}}"), &Budget::new(TIMEOUT)).unwrap();
    }
    ask_within(&Memory::default(), "label_replace(vector(1), `z`, `$1`, `pod`, `(.{0,255}).*`)", TIMEOUT).unwrap();
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn labels_that_grow_are_refused_before_they_are_made() {
        let memory = dataset();
        let tenfold = "$1".repeat(10);
        for inner in ["vector(1)", "a_total"] {
            let mut text = format!("label_replace({inner}, \"z\", \"0123456789\", \"\", \"\")");
            for _ in 0..8 {
                text = format!("label_replace({text}, \"z\", \"{tenfold}\", \"z\", \"(.*)\")");
            }
            let error = ask_within(&memory, &text, TIMEOUT).unwrap_err().to_string();
            assert_eq!(error, "label \"z\" would be 10000 bytes long, which exceeds the limit of 2048");
        }
        let sources = ", \"pod\"".repeat(1_000);
        assert!(ask(&memory, &format!("label_join(a_total, \"z\", \"-\"{sources})")).is_err());
        let many = (0..60).fold("a_total".to_owned(), |inner, number| {
            format!("label_replace({inner}, \"l{number}\", \"{}\", \"\", \"\")", "x".repeat(900))
        });
        assert_eq!(ask_within(&memory, &many, TIMEOUT).unwrap_err().to_string(), "memory");
        assert!(
            ask(&memory, &format!("label_replace(a_total, \"{}\", \"x\", \"\", \"\")", "n".repeat(60_000))).is_err()
        );
        assert!(ask(&memory, &format!("count_values(\"{}\", a_total)", "n".repeat(60_000))).is_err());
    }

    #[test]
    #[ignore = "suite limits"]
    fn every_function_keeps_to_its_memory_however_it_is_nested() {
        let memory = dataset();
        let around = [
            "abs(#)",
            "sum by (pod) (#)",
            "stddev without (job) (#)",
            "topk(1000000000, #)",
            "quantile by (pod) (0.5, #)",
            "limitk(1000000000, #)",
            "limit_ratio(0.9, #)",
            "count_values(\"v\", #)",
            "count_values without (zone) (\"v\", #)",
            "absent(#)",
            "vector(scalar(#))",
            "sort_by_label(#, \"pod\")",
            "label_replace(#, \"n\", \"$1-$1-$1\", \"pod\", \"(.*)\")",
            "label_join(#, \"n\", \"-\", \"pod\", \"pod\", \"job\")",
            "info(#)",
            "histogram_quantile(0.9, label_replace(#, \"le\", \"$1\", \"pod\", \".*-(.*?)-.*\"))",
            "histogram_quantiles(label_replace(#, \"le\", \"$1\", \"pod\", \"service-(.*?)-.*\"), \"q\", time(), 0.2)",
            "sum_over_time((#)[1m:100ms])",
            "(#) + rate(a_total[step() * 600] smoothed)",
            "quantile_over_time(0.5, (#)[5m:1s])",
            "mad_over_time((#)[2m:1s])",
            "absent_over_time((#)[1h:1ms])",
            "(#) + on (pod) group_left (job, zone) (#)",
            "(#) * on (job) group_left () (#)",
            "(#) + on (pod, v) fill (0) (#)",
            "(#) or ignoring (pod) (#)",
            "(#) or (#) * 2 or -(#)",
            "(#) unless on (pod) (#)",
            "(#) == bool on (pod) (#)",
        ];
        for (index, outer) in around.iter().enumerate() {
            for inner in ["a_total", "{__name__=~\".+\"}"] {
                drop(ask(&memory, &outer.replace('#', inner)));
            }
            // Each around a few others; all pairs take a minute.
            for step in [1, 5, 11] {
                let other = around[(index * step + step) % around.len()];
                drop(ask(&memory, &other.replace('#', &outer.replace('#', "a_total"))));
            }
        }
    }

    #[test]
    #[ignore = "suite limits"]
    fn histograms_are_charged_by_their_buckets_and_bounds() {
        let memory = histogram_dataset();
        let too_large = [
            "sum(apart)",
            "avg by (pod) (apart)",
            "rate(steady[1m])",
            "-steady",
            "steady * 2",
            "steady + steady",
            "steady </ 1.005",
            "increase(deltas[10m])",
            "sum_over_time(deltas[10m])",
            "histogram_quantile(0.9, sum(rate(apart[10m])))",
            "last_over_time((steady * 2)[1h:100ms])",
            "custom + on () group_left () custom{pod=\"0\"}",
        ];
        for text in too_large {
            assert_eq!(ask_within(&memory, text, TIMEOUT).unwrap_err().to_string(), "memory", "{text}");
        }
        let too_long = [
            "histogram_stddev(apart)",
            "histogram_fraction(0, 2, apart)",
            "histogram_quantiles(apart, \"q\", 0.4, 0.5)",
            "apart == bool apart",
            "apart - apart",
            "changes(steady[10m:10ms])",
            "resets(steady[10m:10ms])",
            "sum_over_time(steady[10m:10ms] @ 600)",
            "sum(custom)",
            "count_values(\"v\", apart)",
        ];
        for text in too_long {
            drop(ask(&memory, text));
        }
        // Steps that repeat a sample share it, and a count needs no buckets.
        for text in ["apart", "last_over_time(steady[1m:1s])", "histogram_count(sum(rate(apart[10m])))"] {
            ask_within(&memory, text, TIMEOUT).unwrap();
        }
    }

    #[test]
    #[ignore = "suite limits"]
    fn long_texts_keep_to_their_memory_and_their_time() {
        let memory = dataset();
        let names: Vec<String> = (0..6_000).map(|number| format!("name{number}")).collect();
        let names = names.join(",");
        drop(ask(&memory, &format!("sum by ({names}) (a_total)")));
        drop(ask(&memory, &format!("count without ({names}) (a_total)")));
        drop(ask(&memory, &format!("a_total + on (pod) group_left ({names}) a_total")));
        drop(ask(&memory, &format!("1{}", "+1".repeat(32_000))));
        drop(ask(&memory, &vec!["a_total"; 1_900].join("+")));
        drop(ask(&memory, &vec!["a_total"; 240].join(" or ")));
        drop(ask(&memory, &format!("{}a_total{}", "(".repeat(60), ")".repeat(60))));
        drop(ask(&memory, &format!("{}1", "-".repeat(60_000))));
        drop(ask(&memory, &format!("a_total{{{}}}", "pod!=\"x\",".repeat(6_000))));
    }

    #[test]
    #[ignore = "suite limits"]
    fn regular_expressions_have_a_limit_for_each_and_for_all() {
        let memory = dataset();
        let matchers = |count: usize, pattern: &dyn Fn(usize) -> String| {
            let each: Vec<String> = (0..count).map(|number| format!("l{number}=~`{}`", pattern(number))).collect();
            format!("{{pod=~\".+\",{}}}", each.join(","))
        };
        let error = ask_within(&memory, &matchers(60, &|_| "\\pL{200}".to_owned()), TIMEOUT).unwrap_err().to_string();
        assert!(
            error.ends_with(
                "regular expression `\\pL{200}` is too large: use fewer repetitions or a smaller character class"
            ),
            "{error}"
        );
        let error = ask_within(&memory, &matchers(300, &|number| format!("\\pL{{3}}{number}")), TIMEOUT)
            .unwrap_err()
            .to_string();
        assert!(error == "memory" || error.contains("exceed 16777216 bytes in total"), "{error}");
        for pattern in
            ["(a|b|c)*d{5}", "(x+x+)+y", ".*.*.*.*.*=.*", "(?i:[a-z]{20})", "(?P<n>.*)-(?P<m>.*)", "[^a]*a{90}"]
        {
            drop(ask(&memory, &matchers(200, &|number| format!("{pattern}{number}"))));
            drop(ask(&memory, &format!("{{pod=~`{pattern}|service.*`}}")));
            drop(ask(&memory, &format!("label_replace(a_total, `z`, `$1`, `pod`, `{pattern}|(.*)`)")));
        }
        let alternatives: Vec<String> = (0..6_000).map(|number| format!("service-{number}")).collect();
        drop(ask(&memory, &format!("{{pod=~\"{}\"}}", alternatives.join("|"))));
        // What dashboards send: one variable in many selectors.
        let usual = vec!["rate(a_total{pod=~\"service-1.*|service-2.*\",job=~\"job-(1|2)\"}[1m])"; 100].join(" + ");
        Query::parse_under(&usual, &Budget::new(TIMEOUT)).unwrap();
    }
}
