//! Hostile requests get the right answer, use little memory, and do not block other clients.

use super::harness::{EXPORT, Harness, JSON, PROTOBUF, TestResponse, encoded_request, grpc_frame, gzip, post, record};
use basics::MIB;
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use testkit::allocation::{CountingAllocator, measure};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

/// What the whole of a small attack may take. Reading, decompressing and surveying run on the thread that is measured.
const ATTACK_BYTES_MAX: u64 = 32 * MIB;

/// A nested protobuf message.
fn nest(tag: u8, content: &[u8]) -> Vec<u8> {
    let mut bytes = vec![tag];
    prost::encoding::encode_varint(content.len() as u64, &mut bytes);
    bytes.extend_from_slice(content);
    bytes
}

/// A request with one resource and scope around `records`.
fn around(records: &[u8]) -> Vec<u8> {
    nest(0x0a, &nest(0x12, records))
}

/// What a hostile request hears, with its memory measured, while a bystander is served.
struct Attack {
    collector: Harness,
    runtime: tokio::runtime::Runtime,
}

impl Attack {
    fn begin() -> Attack {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        let collector = runtime.block_on(async { Harness::start() });
        Attack { collector, runtime }
    }

    #[track_caller]
    fn respond(&self, send: impl Future<Output = TestResponse>) -> TestResponse {
        let (response, taken) = measure(|| self.runtime.block_on(send));
        assert!(taken.peak_bytes <= ATTACK_BYTES_MAX, "{taken:?}");
        response
    }

    /// Sends a body over HTTP: its status.
    #[track_caller]
    fn http(&self, kind: &str, coding: &str, body: Vec<u8>) -> TestResponse {
        self.respond(self.collector.post(&[("content-type", kind), ("content-encoding", coding)], body))
    }

    /// Sends a message over gRPC: its status.
    #[track_caller]
    fn grpc(&self, message: &[u8], encoding: Option<&str>) -> String {
        self.respond(self.collector.export(message, encoding)).grpc_status().to_owned()
    }

    /// Others are served, and nothing stays reserved but what the store holds of them.
    fn end(self) {
        self.runtime.block_on(async {
            let bystander = encoded_request(vec![record("bystander")]);
            assert_eq!(self.collector.export(&bystander, None).await.grpc_status(), "0");
            assert_eq!(self.collector.found("bystander").await, ["bystander"]);
            assert!(self.collector.used_memory() < MIB, "{} bytes", self.collector.used_memory());
        });
        drop(self.collector);
    }
}

#[test]
fn over_long_ids_are_dropped_and_their_records_kept() {
    let odd =
        |trace: usize, span: usize| LogRecord { trace_id: vec![1; trace], span_id: vec![1; span], ..record("odd") };
    let records = vec![record("bystander"), odd(17, 0), odd(0, 9), odd(900_000, 0), odd(0, 900_000), odd(16, 7)];
    let attack = Attack::begin();
    let partial = attack.http(PROTOBUF, "identity", encoded_request(records)).protobuf().partial_success.unwrap();
    assert_eq!(partial.rejected_log_records, 0);
    assert!(
        partial.error_message.contains("32 hexadecimal digits (records stored without them): 2")
            && partial.error_message.contains("16 hexadecimal digits (records stored without them): 3")
    );
    let long = "f".repeat(1_000_000);
    let json = format!(
        r#"{{"resourceLogs":[{{"scopeLogs":[{{"logRecords":[{{"traceId":"{long}"}},{{"spanId":"{long}"}},{{}}]}}]}}]}}"#
    );
    let response = attack.http(JSON, "identity", json.into_bytes()).json();
    assert!(response["partialSuccess"]["errorMessage"].to_string().contains("them): 1; span ids"), "{response}");
    attack.runtime.block_on(async {
        assert_eq!(attack.collector.found("odd").await.len(), 5);
        let account = attack.collector.account().await;
        assert_eq!((&account["stored"], &account["rejected"]), (&9.into(), &serde_json::json!({})));
    });
}

#[test]
fn lengths_that_lie_are_invalid_and_reserve_nothing() {
    let attack = Attack::begin();
    for lie in [1u64 << 20, 1 << 32, u64::MAX] {
        let mut message = vec![0x0a];
        prost::encoding::encode_varint(lie, &mut message);
        for body in
            [message.clone(), nest(0x0a, &message), nest(0x0a, &nest(0x12, &[&[0x12][..], &message[1..]].concat()))]
        {
            assert_eq!(attack.http(PROTOBUF, "identity", body.clone()).status, 400);
            assert_eq!(attack.grpc(&body, None), "3");
        }
    }
    for length in [5u32, 60 << 20] {
        let mut frame = grpc_frame(b"", false).to_vec();
        frame[1..5].copy_from_slice(&length.to_be_bytes());
        let request = post(EXPORT, &[("content-type", "application/grpc")], frame);
        assert_eq!(attack.respond(attack.collector.otlp(request)).grpc_status(), "3", "{length} bytes are claimed");
    }
    let frame = [&[0, 0xff, 0xff, 0xff, 0xff][..], b"x"].concat();
    let request = post(EXPORT, &[("content-type", "application/grpc")], frame);
    assert_eq!(attack.respond(attack.collector.otlp(request)).grpc_status(), "8");
    let claims = [("content-type", PROTOBUF), ("content-length", "66000000")];
    assert_eq!(attack.respond(attack.collector.post(&claims, "x")).status, 400);
    let claims = [("content-type", PROTOBUF), ("content-length", "68000000")];
    assert_eq!(attack.respond(attack.collector.post(&claims, "x")).status, 413);
    attack.end();
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn two_million_empty_records_in_four_kilobytes_are_too_large() {
        let body = around(&[0x12, 0x00].repeat(2_000_000));
        let packed = {
            let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
            std::io::Write::write_all(&mut encoder, &body).unwrap();
            encoder.finish().unwrap()
        };
        assert!(packed.len() < 6_000, "{} bytes", packed.len());
        let json =
            format!(r#"{{"resourceLogs":[{{"scopeLogs":[{{"logRecords":[{}{{}}]}}]}}]}}"#, "{},".repeat(1_999_999));
        let attack = Attack::begin();
        assert_eq!(attack.http(PROTOBUF, "gzip", packed.clone()).status, 413);
        assert_eq!(attack.http(JSON, "gzip", gzip(json.as_bytes())).status, 413);
        assert_eq!(attack.grpc(&packed, Some("gzip")), "8");
        let zstd = zstd::encode_all(&body[..], 19).unwrap();
        assert_eq!(attack.http(PROTOBUF, "zstd", zstd).status, 413);
        attack.end();
    }

    #[test]
    #[ignore = "suite proofs"]
    fn many_attacks_at_once_leave_room_for_others() {
        let packed = gzip(&around(&[0x12, 0x00].repeat(2_000_000)));
        let attack = Attack::begin();
        attack.runtime.block_on(async {
            let hostile = async {
                for _ in 0..8 {
                    assert_eq!(attack.collector.export(&packed, Some("gzip")).await.grpc_status(), "8");
                }
            };
            let good = async {
                for number in 0..20 {
                    let request = encoded_request(vec![record(&format!("served {number}"))]);
                    assert_eq!(attack.collector.export(&request, None).await.grpc_status(), "0");
                }
            };
            tokio::join!(hostile, good);
            assert_eq!(attack.collector.found("served").await.len(), 20);
        });
        attack.end();
    }

    #[test]
    #[ignore = "suite proofs"]
    fn nesting_without_end_rejects_the_record_or_refuses_the_text() {
        let value = (0..20_000).fold(vec![0x18, 1], |inner: Vec<u8>, _| nest(0x2a, &nest(0x0a, &inner)));
        let deep = around(&[nest(0x12, &nest(0x2a, &value)), nest(0x12, &[])].concat());
        let attack = Attack::begin();
        let partial = attack.http(PROTOBUF, "identity", deep.clone()).protobuf().partial_success.unwrap();
        assert_eq!(partial.rejected_log_records, 1);
        assert!(partial.error_message.contains("nested"), "{partial:?}");
        assert_eq!(attack.grpc(&deep, None), "0");
        for opener in ["[", "{\"a\":", "{\"resourceLogs\":[", "{\"resourceLogs\":[{\"scopeLogs\":["] {
            let response = attack.http(JSON, "gzip", gzip(format!("{{\"a\":{}", opener.repeat(500_000)).as_bytes()));
            assert_eq!(response.status, 400, "{opener}");
        }
        let groups = vec![0x0b; 1_000_000];
        assert_eq!(attack.http(PROTOBUF, "gzip", gzip(&groups)).status, 400);
        attack.end();
    }

    #[test]
    #[ignore = "suite proofs"]
    fn requests_that_grow_when_they_are_decoded_are_too_large() {
        let name = nest(0x0a, &[nest(0x0a, b"k"), nest(0x12, &nest(0x0a, &[b'v'; 100_000]))].concat());
        let scopes = nest(0x12, &[0x12, 0x00]).repeat(10_000);
        let attributes = nest(0x12, &[0x32, 0x00].repeat(1_000)).repeat(10_000);
        let attack = Attack::begin();
        for (what, body) in [
            ("one resource under many scopes", nest(0x0a, &[nest(0x0a, &name), scopes].concat())),
            ("envelopes", [0x0a, 0x00].repeat(1_000_000)),
            ("attributes", around(&attributes)),
        ] {
            let response = attack.runtime.block_on(
                attack.collector.post(&[("content-type", PROTOBUF), ("content-encoding", "gzip")], gzip(&body)),
            );
            assert_eq!(response.status, 413, "{what}");
        }
        attack.end();
    }

    #[test]
    #[ignore = "suite proofs"]
    fn a_bomb_of_any_coding_takes_a_small_multiple_of_the_limit() {
        // A quarter of what is left to requests is the limit: 6 MiB.
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        let collector = runtime.block_on(async { Harness::with_memory(32 * MIB) });
        let zeroes = vec![0; 200 << 20];
        for (coding, bomb) in [("gzip", gzip(&zeroes)), ("zstd", zstd::encode_all(&zeroes[..], 3).unwrap())] {
            let headers = [("content-type", PROTOBUF), ("content-encoding", coding)];
            let (response, taken) = measure(|| runtime.block_on(collector.post(&headers, bomb)));
            assert_eq!(response.status, 413, "{coding}");
            assert!(taken.peak_bytes < 20 * MIB, "{coding}: {taken:?}");
        }
        assert_eq!(collector.used_memory(), 0);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn the_most_records_that_are_taken_are_paid_for() {
        let attack = Attack::begin();
        let packed = gzip(&around(&[0x12, 0x00].repeat(262_144)));
        assert!(packed.len() < 3_000, "{} bytes", packed.len());
        assert_eq!(attack.grpc(&packed, Some("gzip")), "0");
        attack.runtime.block_on(async {
            attack.collector.wait_until_stored().await;
            assert_eq!(attack.collector.account().await["stored"], 262_144);
            let used = attack.collector.used_memory();
            assert!((5 * MIB..48 * MIB).contains(&used), "{used}");
        });
    }
}
