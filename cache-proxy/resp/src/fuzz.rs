//! Fuzz targets for libFuzzer and the ordinary tests: no panic, and the same requests however the input is split.

use crate::{Command, OwnedRequest, ParseOutcome, Parser, ProtocolError, ReplyScanner, Trust};

/// Any bytes from a client, whole and byte by byte.
pub fn requests(input: &[u8]) {
    let whole = read(input, input.len().max(1));
    let pieces = read(input, 1 + input.len() % 7);
    assert_eq!(whole, pieces, "requests do not depend on how they arrive");
}

/// Any bytes from a backend: each is passed on once, and replies end at the same places however they are cut.
pub fn replies(input: &[u8]) {
    assert_eq!(reply_ends(input, input.len().max(1)), reply_ends(input, 1), "replies do not depend on how they arrive");
}

/// Scans the input `step` bytes at a time and returns where each reply ends.
fn reply_ends(input: &[u8], step: usize) -> Vec<usize> {
    let mut scanner = ReplyScanner::default();
    let mut ends = Vec::new();
    let mut begin = 0;
    let mut seen = 0;
    while seen < input.len() {
        seen = (seen + step).min(input.len());
        while begin < seen {
            let Ok(scanned) = scanner.scan(input.get(begin..seen).unwrap_or_default()) else { return ends };
            assert!(scanned.length > 0, "a scan goes on");
            begin += scanned.length;
            if scanned.is_complete {
                ends.push(begin);
            }
        }
    }
    ends
}

type Arguments = Vec<Vec<u8>>;

/// Every request in `input`, of which `step` more bytes are seen at a time.
fn read(input: &[u8], step: usize) -> (Vec<Arguments>, Option<ProtocolError>) {
    let mut parser = Parser::default();
    let mut begin = 0;
    let mut seen = 0;
    let mut found = Vec::new();
    loop {
        let bytes = input.get(begin..seen).unwrap_or_default();
        match parser.parse(bytes, Trust::Known) {
            Ok(ParseOutcome::Complete { length }) => {
                let request = parser.request(bytes);
                if let Some(command) = request.get(0).and_then(Command::find) {
                    let keys = command.keys(&request);
                    assert!(keys.iter().all(|index| *index <= request.len()), "keys are arguments");
                }
                let owned: OwnedRequest = request.to_owned();
                found.push(owned.borrow().from(0).map(<[u8]>::to_vec).collect());
                begin += length;
            }
            Ok(ParseOutcome::Incomplete { at_least }) => {
                assert!(at_least > bytes.len(), "more is asked for than is there");
                if seen == input.len() {
                    return (found, None);
                }
                seen = (seen + step).min(input.len());
            }
            Err(error) => return (found, Some(error)),
        }
    }
}

#[cfg(test)]
mod tests;
