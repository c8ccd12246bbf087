//! Pagination, against a fake collector.

use super::*;
use crate::client::api::record_sequence;
use crate::client::connection::Connection;
use clap::Parser;
use std::io::{BufRead, BufReader, Read};
use std::net::{SocketAddr, TcpListener};
use std::sync::mpsc::{Receiver, sync_channel};

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    args: LogsArgs,
}

fn args(words: &[&str]) -> LogsArgs {
    Line::parse_from(std::iter::once("logs").chain(words.iter().copied())).args
}

/// Serves these responses in turn, repeats the last one, and records the requests.
fn collector(responses: Vec<&'static str>) -> (SocketAddr, Receiver<serde_json::Value>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, requests) = sync_channel(100);
    std::thread::spawn(move || {
        for (number, stream) in listener.incoming().enumerate() {
            let mut reader = BufReader::new(stream.unwrap());
            let mut line = String::new();
            let mut length = 0;
            while line != "\r\n" {
                line.clear();
                reader.read_line(&mut line).unwrap();
                if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
                    length = value.trim().parse().unwrap();
                }
            }
            let mut body = vec![0; length];
            reader.read_exact(&mut body).unwrap();
            let text = responses[number.min(responses.len() - 1)];
            let response =
                format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{text}", text.len());
            // Before the response, because the client may check as soon as it has it.
            if sender.try_send(serde_json::from_slice(&body).unwrap()).is_err() {
                return;
            }
            reader.get_mut().write_all(response.as_bytes()).unwrap();
        }
    });
    (address, requests)
}

#[test]
fn a_limit_of_zero_requires_follow() {
    let refused = |words: &[&str]| refuse_no_records(&args(words)).err().map(|failure| failure.message);
    assert!(refused(&["x", "--limit", "0"]).unwrap().starts_with("--limit 0 prints nothing"));
    assert!(refused(&["x", "-n", "0", "--json"]).is_some());
    for words in [&["-f", "-n", "0"][..], &["-n", "1"], &[]] {
        assert_eq!(refused(words), None, "{words:?}");
    }
}

async fn fetched(responses: Vec<&'static str>, limit: usize) -> (Page, Vec<serde_json::Value>) {
    let (address, requests) = collector(responses);
    let client = ApiClient::new(&Connection { url: format!("http://{address}"), ..Connection::default() }).unwrap();
    let page = tokio::time::timeout(testkit::DEADLINE, fetch(&client, &args(&[]), limit)).await;
    let page = page.expect("pagination ends").map_err(|failure| failure.message).unwrap();
    (page, requests.try_iter().collect())
}

#[tokio::test]
async fn pagination_ends_when_the_cursor_does_not_advance() {
    let stuck = r#"{"records":[],"next":"5_1","cut_short":"memory","newest_sequence":"9",
        "matched":0,"scanned":0,"took_ms":0}"#;
    let (page, requests) = fetched(vec![stuck], 100).await;
    assert_eq!(requests.len(), 2, "the second response brought nothing new");
    assert_eq!((page.cut_short.as_deref(), page.next.as_deref()), (Some("memory"), Some("5_1")));
}

#[tokio::test]
async fn pages_are_requested_until_there_are_enough() {
    let first = r#"{"records":[{"sequence":"4"},{"sequence":"3"}],"next":"3","cut_short":null,"newest_sequence":"4",
        "matched":0,"scanned":0,"took_ms":0}"#;
    let second = r#"{"records":[{"sequence":"2"},{"sequence":"1"}],"next":"1","cut_short":null,"newest_sequence":"8",
        "matched":0,"scanned":0,"took_ms":0}"#;
    let (page, requests) = fetched(vec![first, second], 3).await;
    assert_eq!(page.records.iter().map(record_sequence).collect::<Vec<_>>(), [4, 3, 2]);
    assert_eq!((requests[1]["cursor"].as_str(), requests[1]["limit"].as_u64()), (Some("3"), Some(1)));
    assert_eq!(page.newest_sequence.as_deref(), Some("4"), "what came meanwhile is left to who follows");
}

#[tokio::test]
async fn a_limit_of_zero_still_returns_the_position_to_follow_from() {
    let single = r#"{"records":[{"sequence":"4"}],"next":"4","cut_short":null,"newest_sequence":"9",
        "matched":0,"scanned":0,"took_ms":0}"#;
    let (page, requests) = fetched(vec![single], 0).await;
    assert_eq!((page.records.len(), page.newest_sequence.as_deref()), (0, Some("9")));
    assert_eq!(requests[0]["limit"], 1, "the API takes no less");
}

#[tokio::test]
async fn a_page_that_was_cut_short_is_completed_by_the_next() {
    let first = r#"{"records":[{"sequence":"4"}],"next":"4","cut_short":"deadline","newest_sequence":"4",
        "matched":0,"scanned":0,"took_ms":0}"#;
    let second = r#"{"records":[{"sequence":"2"}],"next":null,"cut_short":null,"newest_sequence":"4",
        "matched":0,"scanned":0,"took_ms":0}"#;
    let (page, _) = fetched(vec![first, second], 100).await;
    assert_eq!((page.records.len(), page.cut_short), (2, None));
}
