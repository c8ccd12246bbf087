//! OTLP's severity number (1-24, 0 = not given) and the six common levels.

use std::fmt;

/// OTLP's severity number: 0 when not given, else 1 to 24 in bands of four.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Severity(pub u8);

/// A band of four severities.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Level {
    /// Severity 1 to 4.
    Trace = 1,
    /// Severity 5 to 8.
    Debug = 5,
    /// Severity 9 to 12.
    Info = 9,
    /// Severity 13 to 16.
    Warn = 13,
    /// Severity 17 to 20.
    Error = 17,
    /// Severity 21 to 24.
    Fatal = 21,
}

impl Level {
    /// All levels, mildest first.
    pub const ALL: [Level; 6] = [Level::Trace, Level::Debug, Level::Info, Level::Warn, Level::Error, Level::Fatal];

    /// The lowest severity of the band.
    pub fn lowest(self) -> Severity {
        Severity(self as u8)
    }

    /// The highest severity of the band.
    pub fn highest(self) -> Severity {
        Severity(self as u8 + 3)
    }

    /// Lower-case name.
    pub fn name(self) -> &'static str {
        match self {
            Level::Trace => "trace",
            Level::Debug => "debug",
            Level::Info => "info",
            Level::Warn => "warn",
            Level::Error => "error",
            Level::Fatal => "fatal",
        }
    }

    /// Reads a level as people and libraries write it, in any case: also `warning`, `err`, `critical`, `panic`,
    /// `notice`, `information`, `verbose`, Korean names, and OpenTelemetry's 24 short names (`INFO2`).
    pub fn parse(text: &str) -> Option<Level> {
        // Folded on the stack, since this runs for each record. No name is longer.
        let mut folded = [0; 16];
        let folded = folded.get_mut(..text.len())?;
        folded.copy_from_slice(text.as_bytes());
        folded.make_ascii_lowercase();
        let lower = str::from_utf8(folded).ok()?;
        let bare = lower.strip_suffix(['2', '3', '4']);
        if let Some(level) = Level::ALL.into_iter().find(|level| Some(level.name()) == bare) {
            return Some(level);
        }
        let level = match lower {
            "trace" | "verbose" | "finest" => Level::Trace,
            "debug" | "fine" => Level::Debug,
            "info" | "information" | "informational" | "notice" => Level::Info,
            "warn" | "warning" => Level::Warn,
            "error" | "err" | "severe" => Level::Error,
            "fatal" | "critical" | "crit" | "alert" | "emergency" | "emerg" | "panic" => Level::Fatal,
            // The names of `java.util.logging` and of PostgreSQL in Korean. 심각 is Java's SEVERE.
            "추적" => Level::Trace,
            "디버그" | "미세" => Level::Debug,
            "정보" | "알림" => Level::Info,
            "경고" | "주의" => Level::Warn,
            "심각" | "오류" | "에러" => Level::Error,
            "치명" | "치명적" | "치명적오류" => Level::Fatal,
            _ => return None,
        };
        Some(level)
    }
}

impl Severity {
    /// The level of this severity; `None` when it was not given.
    pub fn level(self) -> Option<Level> {
        Level::ALL.into_iter().rev().find(|level| self >= level.lowest())
    }

    /// The severity number when given and known, else what the severity text says.
    ///
    /// Senders that set only the text (and gateways that set neither) stay findable by level this way.
    pub fn or_from_text(self, text: &str) -> Severity {
        if self.0 != 0 {
            return self;
        }
        let step = text.bytes().last().filter(|last| matches!(last, b'2'..=b'4')).map_or(0, |last| last - b'1');
        Level::parse(text).map_or(self, |level| Severity(level.lowest().0 + step))
    }
}

impl fmt::Display for Level {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

#[cfg(test)]
mod tests;
