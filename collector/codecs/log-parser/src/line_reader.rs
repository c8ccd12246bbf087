//! Reads the severity and the time of single lines, for the decoders that cut text into records.

use crate::reader::{Reader, SentFields};
use crate::time::Window;
use basics::Timestamp;
use model::Zone;

/// Reads single lines before they become records. Its buffers are reused.
#[derive(Debug, Default)]
pub struct LineReader(Reader);

impl LineReader {
    /// The severity number that a line states or implies.
    pub fn severity(&mut self, line: &str) -> Option<u8> {
        self.read(line, Window::default());
        self.0.severity().map(|(number, _)| number)
    }

    /// The time of a line in JSON or logfmt, whatever its age. `zone` is that of times that name none.
    pub fn time(&mut self, line: &str, zone: Zone) -> Option<Timestamp> {
        self.read(line, Window::any(zone));
        self.0.time.value.and_then(Timestamp::from_unsigned_nanos)
    }

    fn read(&mut self, line: &str, window: Window) {
        let sent =
            SentFields { is_line: true, has_severity: false, has_time: false, has_trace_id: true, has_span_id: true };
        self.0.begin(sent, window);
        self.0.body(line);
    }
}
