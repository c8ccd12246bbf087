//! Pipes give the same results on stored columns as on whole records.

use super::{column, request, run, unnamed};
use crate::tests::shredded::shredded_dataset;
use model::{
    BodyPath, ChosenField, Field, Filter, ParseSyntax, Pipe, RecordField, Signal, SortKey, StatFunction, StatGroup,
};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use query_testkit::{NOW, TENANT, build_sealed_snapshot, dataset, exact, new_logs, record};
use record_store::{NewRecords, RecordStore, Snapshot};
use testkit::generate;
use testkit::spans::{failed, span, to_span_batch};

/// Groups, counts and sorts by two fields, after some steps.
#[track_caller]
fn check(snapshot: &Snapshot, parse: Vec<Pipe>, [first, second]: [Field; 2], slice_records: usize) {
    let sort = |fields: [&Field; 2]| {
        Pipe::Sort(fields.map(|field| SortKey { field: field.clone(), is_descending: *field == first }).into())
    };
    let stats = [
        StatFunction::CountDistinct(second.clone()),
        StatFunction::Sum(second.clone()),
        StatFunction::Max(second.clone()),
    ];
    let columns =
        stats.into_iter().zip(["n 1", "n 2", "n 3"]).map(|(statistic, name)| column(statistic, name)).collect();
    let stats = Pipe::Stats { columns, groups: vec![unnamed(StatGroup::Field(first.clone()))] };
    for pipes in [
        vec![stats.clone()],
        vec![stats, sort([&Field::Attribute("n 1".into()), &Field::Attribute("n 3".into())]), Pipe::Limit(2)],
        vec![Pipe::Top { count: 3, field: first.clone() }],
        vec![sort([&first, &second]), Pipe::Limit(2)],
    ] {
        let rows_after = |start: Option<Pipe>| {
            let pipes = start.into_iter().chain(parse.clone()).chain(pipes.clone()).collect();
            exact(&run(snapshot, &request(Filter::All, pipes), slice_records).rows)
        };
        // A `limit` makes whole records.
        assert_eq!(rows_after(None), rows_after(Some(Pipe::Limit(1_000))), "{parse:?} {pipes:?}");
    }
}

fn field() -> impl Strategy<Value = Field> {
    let name = || select(&["a", "b", "a.b", "msg", "message", "code"][..]);
    prop_oneof![
    2 => name().prop_map(|name| Field::Attribute(name.into())),
    2 => name().prop_map(|name| Field::BodyPath(BodyPath::new(name).unwrap())),
    1 => Just(Field::Record(RecordField::Message)),
    3 => generate::field(),
    ]
}

/// A `parse`, perhaps followed by filters.
fn parse() -> impl Strategy<Value = Vec<Pipe>> {
    let regex = generate::regex().prop_map(|regex| ParseSyntax::Regex(format!("(?P<a>{regex})(?P<code>.)?").into()));
    let syntax = prop_oneof![regex, Just(ParseSyntax::Json), Just(ParseSyntax::Logfmt)];
    let filter = select(&["a>=5", "a:*", "NOT code:*", "a=u7 OR b<2", "code:5", "NOT a.b=5", "level:warn"][..]);
    let filters = vec(filter.prop_map(|filter| Pipe::Where(search_lang::parse(filter, NOW).unwrap())), 0..3);
    (syntax, proptest::option::weighted(0.2, field()), filters)
        .prop_map(|(syntax, from, filters)| [vec![Pipe::Parse { syntax, from }], filters].concat())
}

/// A `fields` pipe that keeps these fields, unless they have the same name.
fn choice(fields: &[Field; 2]) -> Option<Pipe> {
    let chosen = fields.iter().map(|field| ChosenField { field: field.clone(), name: None, is_left_out: false });
    (fields[0].column_name() != fields[1].column_name()).then(|| Pipe::Fields(chosen.collect()))
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn fields_of_logs_are_the_same_in_columns(
        dataset in prop_oneof![dataset(), shredded_dataset()], slice_records in 1..12usize, are_chosen in any::<bool>(),
        queries in vec((proptest::option::of(parse()), [field(), field()]), 4),
    ) {
        for (parse, fields) in queries {
            let steps = parse.unwrap_or_else(|| if are_chosen { Vec::from_iter(choice(&fields)) } else { Vec::new() });
            check(&dataset.snapshot, steps, fields, slice_records);
        }
    }
}

#[test]
fn fields_of_spans_are_the_same_in_columns() {
    let spans = (1..40).map(|id| {
        let span =
            span("pay", ["GET /", "POST /"][usize::from(id % 2)], (1 + id % 3, id, id / 4), id.into(), (id % 7).into());
        if id % 5 == 0 { failed(span) } else { span }
    });
    let store = RecordStore::new(Signal::Spans);
    store.append(vec![NewRecords { batch: to_span_batch(&Vec::from_iter(spans)), ..new_logs(1, &[], None) }]);
    let built_in = RecordField::from_signal(Signal::Spans).iter().copied().map(Field::Record);
    let fields: Vec<Field> = built_in.chain([Field::TraceId, Field::SpanId, Field::Level]).collect();
    for (first, second) in fields.iter().zip(fields.iter().cycle().skip(1)) {
        check(&store.snapshot(TENANT), Vec::new(), [first.clone(), second.clone()], 16);
    }
}

#[test]
fn pipes_on_shredded_fields_read_no_lines() {
    let line = |number| record(&format!(r#"{{"msg":"done","user":"u{}","took":{number}}}"#, number % 3));
    let snapshot = build_sealed_snapshot(&Vec::from_iter((0..40).map(line)));
    for query in [
        "| stats p99(body.took) by body.user",
        "| top 3 message",
        "| parse json | where took>=0 | stats sum(took) by user",
        "| sort by body.took | limit 2 | fields body.user",
    ] {
        let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap();
        let result = run(&snapshot, &request(filter, pipes), 1_024);
        assert_eq!((result.matched, result.work.groups_with_texts), (40, 0), "{query}");
    }
}
