//! Stages, the division of queries, and errors. `executor` tests what filters find.

use crate::fuzz::record;
use crate::{Entry, Grouping, Keys, LabelKind, LabelSource, LogQuery, LogqlError, MetricQuery, Query, Step};
use model::Field;
use testkit::fuzz_corpus::{Effort, replay};

fn parse(text: &str) -> Result<Query, LogqlError> {
    crate::parse(text, |expression| Ok(expression.to_owned())).map(|parsed| parsed.query)
}

fn logs(text: &str) -> LogQuery {
    let Query::Logs(logs) = parse(text).unwrap() else { panic!("{text} asks for numbers") };
    logs
}

fn metric(text: &str) -> MetricQuery {
    let Query::Metric(metric) = parse(text).unwrap() else { panic!("{text} asks for lines") };
    metric
}

/// `want` is the parsed labels, and the line after `=>` if it has changed.
#[track_caller]
fn check(stages: &str, line: &str, want: &str) {
    let record = record(line);
    let mut entry = Entry::from_record(&record);
    for step in logs(&format!("{{}} {stages}")).plan(&Keys::default()).steps {
        let Step::Change(change) = step else { panic!("{stages} has a filter") };
        change.apply::<()>(&mut entry, &|_| Ok(())).unwrap();
    }
    let parsed = entry.labels().filter(|(name, _, kind)| *kind == LabelKind::Parsed && *name != "__error_details__");
    let mut got: Vec<String> = parsed.map(|(name, value, _)| format!("{name}={value}")).collect();
    got.extend((entry.line != line).then(|| format!("=> {}", entry.line)));
    assert_eq!(got.join(" "), want, "{stages} on {line}");
}

#[test]
fn json_makes_a_label_of_each_scalar_or_of_the_chosen_paths() {
    let line = r#"{"a.b":1.10,"c":{"d":"x\ny","e":[{"f g":true}]},"n":null,"service_name":"s","a_b":2}"#;
    check("| json", line, "a_b=1.10 c_d=x\ny service_name_extracted=s");
    check(r#"| json x="c.e[0][\"f g\"]", y="c.e", a_b, z="no""#, line, r#"a_b=2 x=true y=[{"f g":true}]"#);
    check("| json", r#"{"a":1"#, "__error__=JSONParserErr");
    check("| json | logfmt | drop __error__, __error_details__", "a=1", "a=1");
}

#[test]
fn logfmt_takes_the_pairs_of_any_line() {
    let line = r#"got "GET /" took=5ms msg="a \"b\"" bare e= x.y=1 took=6ms é="""#;
    check("| logfmt", line, r#"msg=a "b" took=5ms x_y=1"#);
    check(r#"| logfmt --keep-empty t="took", msg"#, line, r#"msg=a "b" t=5ms"#);
    check("| logfmt --strict", line, "__error__=LogfmtParserErr");
}

#[test]
fn regexp_and_pattern_make_labels_of_their_captures() {
    check(r"| regexp `(?P<verb>\w+) (?P<no>x)?(/\w+)`", "GET /a", "verb=GET");
    check("| pattern `<ip> <<_>> \"<verb> <path>`", "1.2.3.4 <x> \"GET /a b", "ip=1.2.3.4 path=/a b verb=GET");
    check("| pattern `at <place>`", "not at home", "");
}

#[test]
fn templates_format_lines_and_labels() {
    check("| logfmt | line_format `{{.a}}: {{ .b | upper }} {{- default \"-\" .c }}`", "a=1 b=x", "a=1 b=x => 1: X-");
    check("| label_format has=`{{ contains \"4bf9\" __line__ }}`", "trace 4bf9", "has=true");
    check("| logfmt | label_format b=a, c=\"{{.a}}{{.b}}\", d=no", "a=1 b=2 d=3", "b=1 c=12 d=3");
    check("| logfmt | drop a, b=\"3\", c=~\"[0-9]\"", "a=1 b=2 c=3", "b=2");
    check("| logfmt | keep a, b!=\"2\"", "a=1 b=2 c=3", "a=1");
    check("| decolorize", "\x1b[1;31mred\x1b[0m!", "=> red!");
}

#[test]
fn a_template_takes_the_first_branch_whose_condition_holds() {
    let stages = "| logfmt | line_format `{{ if eq .a \"1\" }}one{{ if .b }}+{{else}}-{{ end }}{{ else if .b -}} \
                  {{ .b | trunc 2 }}{{ trunc -1 .b }}{{ else }}none{{end}}.` | keep none";
    for (line, want) in [("a=1 b=false", "one+."), ("a=1", "one-."), ("a=2 b=häufig", "häg."), ("a=2", "none.")] {
        check(stages, line, &format!("=> {want}"));
    }
}

#[test]
fn templates_have_the_whole_language_of_go() {
    for (template, want) in [
        (r#"{{ printf "%-5s|" .method }}"#, "=> GET  |"),
        ("{{ range $name, $value := . }}{{ $name }}:{{ $value }};{{ end }}", "=> method:GET;status:500;"),
        ("{{ with .method }}{{ lower . }}{{ $.status }}{{ end }}", "=> get500"),
        ("{{ with .none }}{{ else }}{{ .method }}{{ end }}{{ .status }}", "=> GET500"),
        (r#"{{ define "a" }}{{ index . "status" }}{{ end }}{{ template "a" $ }}"#, "=> 500"),
        ("{{ if and (eq .status 404 500) (not .none) }}{{ default 0 .none }}{{ end }}", "=> 0"),
        ("{{ upper }}", "__error__=TemplateFormatErr"),
        ("{{ range 999999999 }}{{ end }}", "__error__=TemplateFormatErr"),
        (r#"{{ range 999 }}{{ $x := printf "%8000s" "" }}{{ end }}"#, "__error__=TemplateFormatErr"),
        (r#"{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}"#, "__error__=TemplateFormatErr"),
    ] {
        check(
            &format!("| logfmt | keep method, status | line_format `{template}` | keep none"),
            "method=GET status=500",
            want,
        );
    }
    check("| line_format `{{ __line__ | upper }}`", &"x".repeat(400_000), &format!("=> {}", "X".repeat(400_000)));
}

#[test]
fn each_function_of_templates_gives_its_documented_result() {
    let cases = [
        (r#"lower "Ab"; upper "Ab"; title "a b"; ToLower "Ab"; ToUpper "Ab""#, "ab|AB|A B|ab|AB"),
        (r#"trim " a "; trimAll "$" "$5$"; trimPrefix "a" "aba"; trimSuffix "a" "aba""#, "a|5|ba|ab"),
        (r#"Trim "xax" "x"; TrimLeft "xax" "x"; TrimRight "xax" "x"; TrimSpace " a""#, "a|ax|xa|a"),
        (r#"TrimPrefix "aba" "a"; TrimSuffix "aba" "a"; Replace "aaa" "a" "b" 2"#, "ba|ab|bba"),
        (r#"trunc 2 "hello"; trunc -2 "hello"; substr 1 3 "hello"; substr 3 -1 "hello""#, "he|lo|el|lo"),
        (r#"replace "l" "L" "hello"; repeat 2 "ab"; indent 2 "a"; nindent 1 "a""#, "heLLo|abab|  a|\n a"),
        (r#"alignLeft 3 "a"; alignRight 3 "a"; alignLeft 2 "abc"; alignRight 2 "abc""#, "a  |  a|ab|bc"),
        (
            r#"default "-" .none; contains "e" "hello"; hasPrefix "e" "hello"; hasSuffix "o" "hello""#,
            "-|true|false|true",
        ),
        (
            r#"count "a|b" "abc"; regexReplaceAll "(a)b" "abab" "${1}"; regexReplaceAllLiteral "a" "ab" "${1}""#,
            "2|aa|${1}b",
        ),
        (r#"b64enc "ab"; b64dec "YWI"; urlencode "a b/"; urldecode "a+b%2F""#, "YWI=|ab|a+b%2F|a b/"),
        (r#"index (fromJson "{\"a\":[1,2.5]}").a 1; printf "%5.1f" (float64 "2.25"); int "7""#, "2.5|  2.2|7"),
        (r#"add 1 "2" 3; sub 1 2; mul 2 3; div 7 2; mod 7 2; max 1 3 2; min 2 1"#, "6|-1|6|3|1|3|1"),
        ("addf 0.1 0.2; subf 1 0.25; mulf 1.5 2; divf 1 4; maxf 1 2.5; minf 1.5 2", "0.3|0.75|3|0.25|2.5|1.5"),
        ("ceil 1.2; floor 1.8; round 1.255 1; round 1.26 1 0.7", "2|1|1.3|1.2"),
        (r#"bytes "2KiB"; duration "1m30s"; duration_seconds "250ms""#, "2048|90|0.25"),
        (
            r#"unixEpoch (toDate "2006-01-02" "2021-11-02"); date "Jan _2 15:04" (unixToTime "1635811260000")"#,
            "1635811200|Nov  2 00:01",
        ),
        (r#"unixEpochMillis (toDateInZone "2006-01-02" "Asia/Seoul" "1970-01-02"); unixEpochNanos now"#, "54000000|0"),
        ("eq (float64 1000000) 1000000; ne 2 2.5", "true|true"),
        ("__line__; eq (unixEpoch __timestamp__) __timestamp__.Unix", "x|true"),
    ];
    for (calls, want) in cases {
        let actions: Vec<String> = calls.split("; ").map(|call| format!("{{{{ {call} }}}}")).collect();
        check(&format!("| line_format `{}`", actions.join("|")), "x", &format!("=> {want}"));
    }
    check("| line_format `{{ div 1 0 }}`", "x", "__error__=TemplateFormatErr");
}

#[test]
fn a_template_reports_its_work_and_copies_only_the_labels_that_it_uses() {
    let record = record(&format!("short=1 long={}", "x".repeat(100_000)));
    for (template, want) in [
        ("{{ with .short }}{{ . }}{{ end }}", Ok(())),
        ("{{ len . }}", Err(())),
        ("{{ range 1000 }}{{ end }}", Err(())),
    ] {
        let mut entry = Entry::from_record(&record);
        let left = std::cell::Cell::new(10_000usize);
        let spend = |work| left.get().checked_sub(work).map(|rest| left.set(rest)).ok_or(());
        let plan = logs(&format!("{{}} | logfmt | line_format `{template}`")).plan(&Keys::default());
        let [Step::Change(parser), Step::Change(format)] = &plan.steps[..] else { panic!("{plan:?}") };
        parser.apply(&mut entry, &spend).unwrap();
        assert_eq!(format.apply(&mut entry, &spend), want, "{template}");
    }
}

#[test]
fn stages_that_multiply_a_line_end_with_an_error() {
    let tenfold = format!("| line_format `{}`", "{{__line__}}".repeat(10));
    check(&tenfold.repeat(5), "x", &format!("__error__=TemplateFormatErr => {}", "x".repeat(1_000)));
    let stages = "| line_format `{{__line__}}{{__line__}}{{__line__}}`".repeat(60);
    crate::fuzz::logql(format!("{{}} {stages}\0x").as_bytes());
    let keys: Vec<String> = (0..10_000).map(|key| format!("\"{key}\":1")).collect();
    let line = format!("{{\"{}\":{{{}}}}}", "k".repeat(100_000), keys.join(","));
    check("| json | keep none", &line, "__error__=TooLargeErr");
}

#[test]
fn conditions_go_to_the_store_unless_a_stage_may_have_changed_their_subject() {
    let filter_steps = |stages: &str| {
        let steps = logs(&format!("{{}} {stages}")).plan(&Keys::default()).steps;
        steps.iter().filter(|step| matches!(step, Step::Filter(_))).count()
    };
    assert_eq!(filter_steps(r#"| a="1" | json != "x" | detected_level="error" | drop b"#), 0);
    assert_eq!(filter_steps(r#"| drop b | a="1" | b="1""#), 1);
    assert_eq!(filter_steps(r#"| json | a="1" | line_format "x" |= "x""#), 2);
    assert_eq!(filter_steps(r#"| keep a | service_name="cart""#), 1);
}

#[test]
fn a_label_finds_every_key_that_is_written_like_it() {
    let mut keys = Keys::from_names(["a_b_c", "detected_level_extracted", "_5xx", "user"]);
    for key in ["a.b_c", "a-b/c", "a.b_c", "a.b", "detected.level", "5xx"] {
        keys.note(key);
    }
    let fields = |keys: &[&str]| LabelSource::Fields(keys.iter().map(|key| Field::Attribute((*key).into())).collect());
    assert_eq!(keys.source("a_b_c"), fields(&["a-b/c", "a.b_c"]));
    assert_eq!(keys.source("detected_level_extracted"), fields(&["detected.level"]));
    assert_eq!(keys.source("_5xx"), fields(&["5xx"]));
    assert_eq!(keys.source("user"), fields(&["user"]));
}

#[test]
fn the_keys_of_a_label_do_not_depend_on_the_order_in_which_a_store_lists_them() {
    let source = |listed: [&str; 3]| {
        let mut keys = Keys::from_names(["a_b"]);
        for key in listed {
            keys.note(key);
        }
        keys.source("a_b")
    };
    assert_eq!(source(["a.b", "a_b", "a-b"]), source(["a-b", "a.b", "a_b"]));
}

#[test]
fn a_sum_passes_its_grouping_to_the_range_aggregation_that_is_all_it_holds() {
    let by = |names: &[&str]| Grouping::By(names.iter().map(|name| (*name).into()).collect());
    let all = Grouping::Without(Vec::new());
    for (text, want) in [
        ("sum by (a, b.c) (rate({}[1m]))", by(&["a", "b_c"])),
        ("topk(3, SUM(rate({}[1m] |= `x`)) by (a))", by(&["a"])),
        ("sum(rate(({} | json)[1m] offset 1h))", by(&[])),
        ("sum without (a) (rate({}[1m]))", Grouping::Without(vec!["a".into()])),
        ("sum(rate({}[1m]) > 5)", all.clone()),
        ("sum(2 * rate({}[1m]))", all.clone()),
        ("max by (a) (rate({}[1m]))", all.clone()),
        ("sum(quantile_over_time(0.9, {} | unwrap a [1m]))", all.clone()),
        ("sum(max_over_time({} | unwrap a [1m]))", all),
        ("sum(max_over_time({} | unwrap a [1m]) by (b))", by(&["b"])),
    ] {
        assert_eq!(metric(text).ranges[0].grouping, want, "{text}");
    }
    let ratio = metric("sum(rate({a=`b`}[1m])) / on (x) sum(rate({}[1m])) # all");
    assert_eq!(ratio.promql, "sum(_0               ) / on(x)  sum(_1          )");
}

#[test]
fn an_error_has_its_position_and_says_what_to_do() {
    let deep = format!("{{}} | {}a=1{}", "(".repeat(40), ")".repeat(40));
    for (text, position, words) in [
        ("", (1, 1), "a selector such as"),
        ("timeout", (1, 1), "/api/v1/logs/search"),
        ("{a=\"b\"\n c}", (2, 2), "`,` or `}`"),
        ("{a=\"\\d\"}", (1, 4), "use backquotes"),
        ("{a=~\"(+\"}", (1, 5), "invalid regular expression"),
        ("{} | distinct a", (1, 6), "/api/v1/logs/query"),
        ("{} | a > b", (1, 10), "a duration such as 250ms"),
        ("{} |> `<a>`", (1, 7), "write <_>"),
        ("{} | line_format `{{ toJson 1 }}`", (1, 18), "function \"toJson\" not defined"),
        ("{} | line_format `{{ if .a }}x`", (1, 18), "has no matching {{end}}"),
        ("{} | line_format `{{ else }}`", (1, 18), "unexpected {{else}}"),
        ("deriv({} | unwrap a [1m])", (1, 1), "stats p95(took)"),
        ("quantile_over_time(95, {} | unwrap a [1m])", (1, 20), "from 0 to 1"),
        ("sum(up)", (1, 5), "count_over_time"),
        ("sum_over_time({}[1m])", (1, 1), "needs a label to unwrap"),
        ("rate({}[1m]) by (a)", (1, 1), "does not support grouping"),
        ("rate({}[$__auto])", (1, 9), "Grafana variable"),
        (&deep, (1, 39), "nested at most"),
    ] {
        let error = parse(text).unwrap_err();
        assert!((error.line, error.column) == position && error.message.contains(words), "{text}: {error}");
    }
}

#[test]
fn the_seeds_of_the_fuzz_target_and_their_neighbours_are_handled() {
    replay("logql", Effort::default(), crate::fuzz::logql);
}

#[test]
fn a_range_may_have_years() {
    let range = |text| metric(&format!("rate({{}}[{text}])")).ranges[0].range;
    assert_eq!((range("1y"), range("2y1w")), (range("365d"), range("737d")));
}

#[test]
fn a_stage_with_a_costly_regular_expression_can_be_stopped() {
    let record = record(&format!("a={}", "ab".repeat(50_000)));
    for stage in ["regexp `(?P<x>a)[ab]{1000}c`", "drop a=~`.*a[ab]{1000}c`", "keep a!~`.*a[ab]{1000}c`"] {
        let mut entry = Entry::from_record(&record);
        let steps = logs(&format!("{{}} | logfmt | {stage}")).plan(&Keys::default()).steps;
        let applied = steps.iter().map(|step| {
            let Step::Change(change) = step else { panic!("{stage} is a filter") };
            change.apply(&mut entry, &|_| Err(()))
        });
        assert_eq!(applied.collect::<Vec<_>>(), [Ok(()), Err(())], "{stage}");
    }
}

#[test]
fn json_reports_the_work_of_each_path() {
    let line = format!(r#"{{"a":{{"b":"{}"}}}}"#, "x".repeat(1_000));
    let plan = logs(r#"{} | json one="a.c", two="a.d""#).plan(&Keys::default());
    let [Step::Change(change)] = &plan.steps[..] else { panic!("{plan:?}") };
    let record = record(&line);
    let work = std::cell::Cell::new(0);
    change
        .apply(&mut Entry::from_record(&record), &|more: usize| {
            work.set(work.get() + more);
            Ok::<(), ()>(())
        })
        .unwrap();
    assert_eq!(work.get(), 4 * line.len());
}

#[test]
fn logfmt_resolves_escapes_and_keeps_the_backslashes_of_a_path() {
    check("| logfmt", r#"name="caf\u00e9" dir="C:\Users\new""#, r"dir=C:\Users\new name=café");
}
