//! Finds where replies end without parsing them, so that a proxy can match them to requests.
//!
//! Each byte is examined once, however the input is split, and none is kept.

/// What was found at the beginning of some bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScanOutcome {
    /// How many bytes belong to it.
    pub length: usize,
    /// Whether it ends there.
    pub is_complete: bool,
    /// The first byte of the reply: `-` for an error, `>` for a push message.
    pub mark: u8,
}

/// The bytes are not a valid reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the data is not a valid Redis reply")]
pub struct NoReply;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ScannerState {
    /// At the first byte of a value.
    Mark,
    /// In a single-line value.
    Line,
    /// In a length or count line that began with this type byte.
    Number { mark: u8, number: u64, is_negative: bool },
    /// In payload bytes, which are skipped.
    Bytes(u64),
}

/// Where the replies of one connection begin and end.
#[derive(Debug)]
pub struct ReplyScanner {
    state: ScannerState,
    /// Values that are left of this reply.
    left: u64,
    mark: u8,
}

impl Default for ReplyScanner {
    fn default() -> ReplyScanner {
        ReplyScanner { state: ScannerState::Mark, left: 0, mark: 0 }
    }
}

impl ReplyScanner {
    /// Whether no reply is partly scanned.
    pub fn is_between_replies(&self) -> bool {
        self.state == ScannerState::Mark && self.left == 0
    }

    /// Scans the next bytes, up to the end of a reply. Later bytes are for the next call.
    ///
    /// # Errors
    /// When they are not a valid reply; the connection is then unusable.
    pub fn scan(&mut self, bytes: &[u8]) -> Result<ScanOutcome, NoReply> {
        let mut at = 0;
        while let Some(byte) = bytes.get(at) {
            match self.state {
                ScannerState::Mark => {
                    at += 1;
                    if self.left == 0 {
                        self.left = 1;
                        self.mark = *byte;
                    }
                    self.state = match byte {
                        b'+' | b'-' | b':' | b'_' | b'#' | b',' | b'(' => ScannerState::Line,
                        b'$' | b'=' | b'!' | b'*' | b'%' | b'~' | b'>' | b'|' => {
                            ScannerState::Number { mark: *byte, number: 0, is_negative: false }
                        }
                        _ => return Err(NoReply),
                    };
                }
                ScannerState::Line => match memchr::memchr(b'\n', bytes.get(at..).unwrap_or_default()) {
                    None => at = bytes.len(),
                    Some(end) => {
                        at += end + 1;
                        self.end_value(0);
                    }
                },
                ScannerState::Number { mark, number, is_negative } => {
                    at += 1;
                    match byte {
                        b'0'..=b'9' => {
                            let number = number.checked_mul(10).and_then(|ten| ten.checked_add(u64::from(byte - b'0')));
                            let number = number.filter(|number| *number < 1 << 40).ok_or(NoReply)?;
                            self.state = ScannerState::Number { mark, number, is_negative };
                        }
                        b'-' => self.state = ScannerState::Number { mark, number, is_negative: true },
                        b'\r' => {}
                        b'\n' => self.end_number(mark, number, is_negative),
                        _ => return Err(NoReply),
                    }
                }
                ScannerState::Bytes(left) => {
                    let here = u64::try_from(bytes.len() - at).unwrap_or(u64::MAX).min(left);
                    at += usize::try_from(here).unwrap_or(usize::MAX);
                    self.state = ScannerState::Bytes(left - here);
                    if here == left {
                        self.end_value(0);
                    }
                }
            }
            if self.state == ScannerState::Mark && self.left == 0 {
                return Ok(ScanOutcome { length: at, is_complete: true, mark: self.mark });
            }
        }
        Ok(ScanOutcome { length: at, is_complete: false, mark: self.mark })
    }

    fn end_number(&mut self, mark: u8, number: u64, is_negative: bool) {
        if is_negative {
            return self.end_value(0);
        }
        match mark {
            // The line end after the payload is skipped with it.
            b'$' | b'=' | b'!' => self.state = ScannerState::Bytes(number + 2),
            b'%' => self.end_value(number * 2),
            b'|' => {
                // Attributes precede their value, which is still to come.
                self.left += number * 2;
                self.state = ScannerState::Mark;
            }
            _ => self.end_value(number),
        }
    }

    /// One value has ended, or begun with `inner` ones.
    fn end_value(&mut self, inner: u64) {
        self.left = self.left.saturating_sub(1).saturating_add(inner);
        self.state = ScannerState::Mark;
    }
}

#[cfg(test)]
mod tests;
