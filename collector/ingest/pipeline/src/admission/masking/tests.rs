use super::*;
use crate::retries::RequestKey;
use crate::tests::{Reply, Setup, Shop, TENANT, bad_record, encoded, record};
use crate::{IngestRequest, IngestSettings, MaskSettings};
use codecs::inflate::Coding;
use ingest_rules::parse_rules;
use mask::Preset;
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use std::hash::RandomState;
use std::path::Path;
use wal::Position;

fn named(name: &str, rule: MaskRule) -> NamedRule {
    NamedRule { name: name.into(), tenants: Vec::new(), rule }
}

fn shop_with(masks: Vec<NamedRule>, queries: &[&str]) -> Shop {
    let rules = ActiveRules::default();
    let mut drops = Vec::new();
    for query in queries {
        let name = query.replace(':', "-");
        let file = format!("rules: [{{ name: {name}, query: '{query}', steps: [drop] }}]");
        drops.extend(parse_rules(&file, &|_| true).unwrap());
    }
    rules.replace(drops);
    let base = Setup::default();
    let mask = Some(Arc::new(MaskSettings { masks, tag_key: RandomState::new() }));
    let settings = IngestSettings { mask, rules: Arc::new(rules), ..base.settings.clone() };
    Shop::open(Setup { settings, ..base })
}

fn shop(queries: &[&str]) -> Shop {
    shop_with(vec![named("passwords", MaskRule::new(&[Preset::Passwords], &[], &[]).unwrap())], queries)
}

fn deliver(shop: &mut Shop, coding: Coding, body: &[u8]) -> Reply {
    let reply = shop.admit(shop.request(Format::Protobuf, coding, body.to_vec()));
    shop.sync();
    shop.feed();
    reply
}

fn entries(shop: &Shop) -> Vec<u8> {
    let mut reader = shop.wal.reader(Position(shop.log.kept().start));
    std::iter::from_fn(|| reader.next().unwrap()).flat_map(|entry| entry.body).collect()
}

fn holds(bytes: &[u8], piece: &[u8]) -> bool {
    bytes.windows(piece.len()).any(|window| window == piece)
}

#[test]
fn the_entry_has_neither_secrets_nor_left_out_records_and_the_ledger_adds_up_after_a_crash() {
    let mut shop = shop(&["level:debug", "healthz"]);
    // Out of order, so that the rules see the records in another order than that of the request.
    let earlier = |record: LogRecord| LogRecord { time_unix_nano: record.time_unix_nano - 5, ..record };
    let debug = LogRecord { severity_text: "DEBUG".into(), ..record("noisy healthz") };
    let body =
        encoded(vec![bad_record(), record("password=hunter2"), debug, earlier(record("GET /healthz")), record("paid")]);
    let receipt = deliver(&mut shop, Coding::Identity, &body).receipt();
    assert_eq!((receipt.received, receipt.rejected), (5, 1));
    assert!(receipt.message.contains("1 of 5 records rejected"), "{}", receipt.message);
    let written = entries(&shop);
    assert!(
        holds(&written, b"paid") && !["hunter2", "bad", "healthz"].iter().any(|text| holds(&written, text.as_bytes()))
    );

    let before = shop.account();
    assert_eq!((before.received, before.stored, before.rejected["too_old"], before.dropped["rule"]), (5, 2, 1, 2));
    assert_eq!(before.by_rule.masked, [("passwords".into(), 1)].into());
    let dropped: Vec<_> = before.by_rule.ingestion.iter().map(|(name, count)| (&**name, count.dropped)).collect();
    assert_eq!(dropped, [("healthz", 1), ("level-debug", 1)]);
    let stored = shop.stored();
    assert_eq!(shop.bodies(), ["password=[masked]", "paid"]);

    let mut shop = shop.crash();
    shop.replay();
    assert_eq!(shop.stored(), stored);
    let earlier = shop.account().earlier;
    assert_eq!(earlier.received, before.received);
    assert_eq!(
        shop.account(),
        crate::AccountView { by_rule: RuleCounts::default(), by_protocol: Default::default(), earlier, ..before }
    );
    assert_eq!(deliver(&mut shop, Coding::Gzip, &body).receipt(), receipt);
    assert_eq!((shop.stored(), shop.account().retries), (stored, 1));
}

#[test]
fn a_request_that_is_dropped_whole_succeeds_without_an_entry() {
    let mut shop = shop_with(Vec::new(), &["healthz"]);
    let receipt = shop.deliver(vec![record("GET /healthz")]);
    assert_eq!((receipt.received, receipt.rejected, &*receipt.message), (1, 0, ""));
    assert_eq!((shop.wal.stats().entries, shop.account().dropped["rule"], shop.budget.used_bytes()), (0, 1, 0));
}

#[test]
fn a_drop_rule_sees_the_level_of_a_json_line() {
    let mut shop = shop_with(Vec::new(), &["level:debug"]);
    shop.deliver(vec![record(r#"{"level":"debug","msg":"a"}"#), record(r#"{"level":"warn","msg":"debug"}"#)]);
    assert_eq!(shop.bodies(), [r#"{"level":"warn","msg":"debug"}"#]);
}

#[test]
fn requests_that_differ_only_in_a_secret_are_two() {
    let mut shop = shop(&[]);
    let first = record("password=one");
    let second = LogRecord { flags: first.flags, ..record("password=two") };
    for request in [&first, &second, &first] {
        shop.deliver(vec![request.clone()]);
    }
    assert_eq!((shop.bodies().len(), shop.account().retries), (2, 1));
}

#[test]
fn a_retry_during_the_replay_or_after_a_trim_is_recognised_by_its_masked_form() {
    let mut shop = shop(&[]);
    let body = encoded(vec![record("password=hunter2")]);
    deliver(&mut shop, Coding::Zstd, &body).receipt();
    let saved = crate::retries::RetriesFile::in_dir(Arc::new(shop.setup.disk.clone()), Path::new("/data"));
    saved.save(&shop.log.retries, u64::MAX, crate::tests::NOW).unwrap();
    let file = shop.setup.disk.bytes(Path::new("/data/retries"));
    let hash_of = |body: &[u8]| RequestKey::new(TENANT, Telemetry::Logs, body).hash().to_le_bytes();
    assert!(!holds(&file, &hash_of(&body)), "a guess of the secret could be checked against this hash");

    let mut shop = shop.crash();
    deliver(&mut shop, Coding::Identity, &body).receipt();
    assert_eq!(shop.wal.stats().entries, 0, "the file knows it before the replay");
    basics::Disk::remove_file(&shop.setup.disk, Path::new("/data/retries")).unwrap();
    basics::Disk::sync_dir(&shop.setup.disk, Path::new("/data")).unwrap();

    let mut shop = shop.crash();
    let maybe_duplicate = shop.admit(shop.request(Format::Protobuf, Coding::Identity, body));
    shop.sync();
    maybe_duplicate.receipt();
    shop.log_writer.replay().unwrap();
    shop.feed();
    assert_eq!((shop.bodies().len(), shop.account().retries), (1, 1));
}

#[test]
fn json_is_masked_and_so_are_the_names_that_its_errors_quote() {
    let mut shop = shop(&[]);
    let reply =
        shop.send_json(r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"pwd=hunter2"}}]}]}]}"#);
    shop.sync();
    shop.feed();
    reply.receipt();
    assert!(!holds(&entries(&shop), b"hunter2"));
    for json in [r#"{"pwd=hunter2":1}"#, r#"{"pwd=hunter2":}"#] {
        let told = shop.send_json(json).take().map_or_else(|error| error.to_string(), |receipt| receipt.message);
        assert!(told.contains("pwd=") && !told.contains("hunter2"), "{told}");
    }
    let shop = shop.crash();
    shop.replay();
    assert_eq!(shop.bodies(), ["pwd=[masked]"]);
}

#[test]
fn rules_of_other_tenants_leave_the_request_as_it_came() {
    let rule = NamedRule {
        tenants: vec![TenantName::default_tenant()],
        ..named("all", MaskRule::new(&[], &[], &["hunter2"]).unwrap())
    };
    let mut shop = shop_with(vec![rule], &[]);
    let body = encoded(vec![record("hunter2")]);
    let admitted = shop.admit(IngestRequest {
        tenant: TenantId::DEFAULT,
        ..shop.request(Format::Protobuf, Coding::Identity, body.clone())
    });
    shop.sync();
    admitted.receipt();
    assert!(!holds(&entries(&shop), b"hunter2"));
    deliver(&mut shop, Coding::Identity, &body).receipt();
    assert!(holds(&entries(&shop), &body));
}

#[test]
fn a_request_may_grow_by_masking_but_only_within_its_limit_and_the_budget() {
    let mut shop = shop_with(vec![named("a", MaskRule::new(&[], &[], &["a"]).unwrap())], &[]);
    let body = encoded((0..100).map(|_| record(&"a ".repeat(500))).collect());
    assert_eq!(deliver(&mut shop, Coding::Identity, &body).receipt().rejected, 0);
    assert_eq!(shop.bodies()[99], "[masked] ".repeat(500));

    let mut shop = shop.crash_into(|setup| setup.memory_bytes = 16 << 20);
    shop.replay();
    let used = shop.budget.used_bytes();
    let body = encoded((0..1_000).map(|_| record(&"a ".repeat(500))).collect());
    assert!(deliver(&mut shop, Coding::Identity, &body).take().is_err());
    assert_eq!((shop.wal.stats().entries, shop.budget.used_bytes()), (0, used));
}

#[test]
fn a_masked_member_of_a_kubernetes_event_is_not_copied_to_another_field() {
    use opentelemetry_proto::tonic::common::v1::any_value::Value;
    use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue, KeyValueList};
    fn map(members: Vec<(&str, Value)>) -> Value {
        let values = members.into_iter().map(|(key, value)| KeyValue {
            key: key.into(),
            value: Some(AnyValue { value: Some(value) }),
            ..KeyValue::default()
        });
        Value::KvlistValue(KeyValueList { values: values.collect() })
    }
    let text = |text: &str| Value::StringValue(text.into());
    let object = map(vec![("kind", text("Pod")), ("name", text("kim-0"))]);
    let event = map(vec![("kind", text("Event")), ("involvedObject", object), ("message", text("hunter2"))]);
    let body = Some(AnyValue { value: Some(map(vec![("object", event)])) });
    let request = encoded(vec![LogRecord { body, ..record("") }]);
    for (field, hidden, kept) in [("message", "hunter2", "kim"), ("involvedObject.name", "kim", "hunter2")] {
        let mut shop = shop_with(vec![named("events", MaskRule::new(&[], &[field], &[]).unwrap())], &[]);
        deliver(&mut shop, Coding::Identity, &request).receipt();
        let written = entries(&shop);
        assert!(holds(&written, b"k8s.pod.name") && holds(&written, kept.as_bytes()), "{field}");
        assert!(!holds(&written, hidden.as_bytes()), "{field}");
    }
}

fn default_shop(queries: &[&str]) -> Shop {
    shop_with(vec![named("credentials", MaskRule::new(&[Preset::Credentials], &[], &[]).unwrap())], queries)
}

#[test]
fn the_default_leaves_a_request_without_a_credential_as_it_came() {
    let lines = ["token expired", "password=$1", "failed to read password: EOF"];
    let body = encoded(lines.into_iter().map(record).chain([bad_record()]).collect());
    let written = |mut shop: Shop| {
        let receipt = deliver(&mut shop, Coding::Gzip, &body).receipt();
        (receipt, entries(&shop))
    };
    assert_eq!(written(default_shop(&[])), written(Shop::open(Setup::default())));
}

#[test]
fn the_default_masks_a_credential_and_leaves_out_a_rejected_record_with_one() {
    let rejected = LogRecord { body: record("password=hunter2").body, ..bad_record() };
    for (queries, secret) in
        [(&[][..], record("password=hunter2")), (&[], rejected), (&["noise"], record("pwd=hunter2"))]
    {
        let mut shop = default_shop(queries);
        let body = encoded(vec![record("paid"), secret]);
        let receipt = deliver(&mut shop, Coding::Identity, &body).receipt();
        assert!(receipt.received == 2 && !holds(&entries(&shop), b"hunter2"));
        let stored = shop.bodies();
        assert_eq!((stored.len(), &*stored[0]), (2 - receipt.rejected as usize, "paid"));

        let mut shop = shop.crash();
        shop.replay();
        assert_eq!(deliver(&mut shop, Coding::Gzip, &body).receipt().received, 2);
        assert_eq!((shop.bodies(), shop.account().retries), (stored, 1));
    }
}

#[test]
fn the_default_keeps_no_credential_in_an_unknown_field_of_json() {
    let mut shop = default_shop(&[]);
    let reply = shop.send_json(
        r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"paid"},"password":"hunter2"},{"timeUnixNano":"5"}]}]}]}"#,
    );
    shop.sync();
    shop.feed();
    let receipt = reply.receipt();
    assert_eq!((receipt.received, receipt.rejected), (2, 1));
    assert!(holds(&entries(&shop), b"paid") && !holds(&entries(&shop), b"hunter2"));
}

#[test]
fn a_request_that_fits_the_budget_without_masking_fits_it_with_the_default() {
    let line = "paid ".repeat(200);
    let mut accepted = Vec::new();
    for records in [1_500, 2_500, 3_000, 3_500, 4_000] {
        let body = encoded((0..records).map(|_| record(&line)).chain([record("password=hunter2")]).collect());
        let [without, with] = [Shop::open(Setup::default()), default_shop(&[])].map(|shop| {
            let mut shop = shop.crash_into(|setup| setup.memory_bytes = 16 << 20);
            shop.replay();
            deliver(&mut shop, Coding::Identity, &body).take().is_ok()
        });
        assert_eq!(with, without, "{records} records");
        accepted.push(with);
    }
    assert!(accepted.contains(&true) && accepted.contains(&false), "{accepted:?}");
}
