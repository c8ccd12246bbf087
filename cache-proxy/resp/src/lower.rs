//! Converts a RESP3 reply for a client of RESP2.

use crate::number::parse_integer;

/// Returns the first byte of a line and its remainder, and advances `rest` past the line.
fn next_line<'a>(rest: &mut &'a [u8]) -> Option<(u8, &'a [u8])> {
    let end = memchr::memchr(b'\r', rest)?;
    let (mark, line) = rest.get(..end)?.split_first()?;
    *rest = rest.get(end + 2..)?;
    Some((*mark, line))
}

/// Converts a RESP3 reply to RESP2: a map becomes a list of keys and values, a double becomes a string. Output stops at
/// the first incomplete reply.
pub fn lowered(reply: &[u8]) -> Vec<u8> {
    let mut rest = reply;
    let mut out = Vec::with_capacity(reply.len());
    while let Some((mark, line)) = next_line(&mut rest) {
        let count = parse_integer(line).unwrap_or_default();
        match mark {
            b'$' if count < 0 => out.extend_from_slice(b"$-1\r\n"),
            b'%' => out.extend_from_slice(format!("*{}\r\n", count.saturating_mul(2)).as_bytes()),
            b'~' | b'>' => out.extend_from_slice(format!("*{count}\r\n").as_bytes()),
            b'_' => out.extend_from_slice(b"$-1\r\n"),
            b'#' => out.extend_from_slice(if line == b"t" { b":1\r\n" } else { b":0\r\n" }),
            b',' | b'(' => {
                out.extend_from_slice(format!("${}\r\n", line.len()).as_bytes());
                out.extend_from_slice(line);
                out.extend_from_slice(b"\r\n");
            }
            b'$' | b'=' | b'!' => {
                let length = usize::try_from(count).unwrap_or_default();
                let Some(text) = rest.get(..length) else { break };
                // A verbatim string begins with its format and a colon.
                let text = if mark == b'=' { text.get(4..).unwrap_or_default() } else { text };
                out.extend_from_slice(format!("${}\r\n", text.len()).as_bytes());
                out.extend_from_slice(text);
                out.extend_from_slice(b"\r\n");
                rest = rest.get(length.saturating_add(2)..).unwrap_or_default();
            }
            _ => {
                out.push(mark);
                out.extend_from_slice(line);
                out.extend_from_slice(b"\r\n");
            }
        }
    }
    out
}

#[cfg(test)]
mod tests;
