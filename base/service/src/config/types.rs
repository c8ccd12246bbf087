//! Values that configuration files write with a unit: durations, sizes, shares of memory, addresses.

use std::borrow::Cow;
use std::fmt;
use std::net::{SocketAddr, ToSocketAddrs};
use std::str::FromStr;
use std::time::Duration;

use basics::{ByteSize, ByteSizeError};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

/// A duration as people write it: `500ms`, `10s`, `5m`, `1h30m`, `30d`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConfigDuration(pub Duration);

/// A size as people write it: `64MiB`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConfigSize(pub u64);

/// A size, or a share of the machine's memory: `4GiB`, `50%`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemorySize {
    /// This many bytes.
    Bytes(u64),
    /// This many hundredths of the memory that the process may use.
    Percent(u8),
}

/// Where to listen: `127.0.0.1:4317`, `[::1]:4317`, `localhost:4317`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListenAddress {
    host: String,
    port: u16,
}

/// Why a text is not a value of the expected type. Each variant begins with that text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    /// It is not a duration, for this reason.
    #[error("{0:?} {1}")]
    Duration(String, String),
    /// It is not a size.
    #[error("{0:?} is not a size: {1}")]
    Size(String, ByteSizeError),
    /// It is not an allowed share of memory.
    #[error("{0:?} is not a percentage from 1% to 90%")]
    Percentage(String),
    /// An address lacks its port.
    #[error("{0:?} has no port")]
    NoPort(String),
    /// The port of an address is not a number in range.
    #[error("{0:?} does not end with a port from 0 to 65535")]
    InvalidPort(String),
    /// An address lacks its host.
    #[error("{0:?} has no host")]
    NoHost(String),
}

impl MemorySize {
    /// The size in bytes on a machine with this much memory.
    pub fn bytes(self, machine_bytes: u64) -> u64 {
        match self {
            MemorySize::Bytes(bytes) => bytes,
            MemorySize::Percent(percent) => {
                let bytes = u128::from(machine_bytes) * u128::from(percent) / 100;
                u64::try_from(bytes).unwrap_or(machine_bytes)
            }
        }
    }
}

impl ListenAddress {
    /// This host and port.
    pub fn new(host: &str, port: u16) -> ListenAddress {
        ListenAddress { host: host.to_owned(), port }
    }

    /// The port as written; 0 lets the system choose.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Resolves the host.
    ///
    /// # Errors
    /// When the host has no address.
    pub fn resolve(&self) -> std::io::Result<Vec<SocketAddr>> {
        let mut found: Vec<SocketAddr> = (self.host.as_str(), self.port).to_socket_addrs()?.collect();
        // `localhost` has two addresses; programs that support only one use IPv4.
        found.sort_by_key(SocketAddr::is_ipv6);
        found.dedup();
        Ok(found)
    }
}

impl FromStr for ConfigDuration {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let ms = basics::quantity::parse_duration_ms(text)
            .map_err(|error| ValueError::Duration(text.to_owned(), error.to_string()))?;
        Ok(ConfigDuration(Duration::from_millis(ms)))
    }
}

impl fmt::Display for ConfigDuration {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = self.0.as_millis();
        for (unit_ms, unit) in [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1_000, "s")] {
            if ms >= unit_ms && ms.is_multiple_of(unit_ms) {
                return write!(out, "{}{unit}", ms / unit_ms);
            }
        }
        write!(out, "{ms}ms")
    }
}

impl FromStr for ConfigSize {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(|ByteSize(bytes)| ConfigSize(bytes)).map_err(|error| ValueError::Size(text.to_owned(), error))
    }
}

impl fmt::Display for ConfigSize {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        ByteSize(self.0).fmt(out)
    }
}

impl FromStr for MemorySize {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let Some(percent) = text.strip_suffix('%') else {
            return text.parse().map(|ConfigSize(bytes)| MemorySize::Bytes(bytes));
        };
        let percent = percent.trim().parse().ok().filter(|percent| (1..=90).contains(percent));
        percent.map(MemorySize::Percent).ok_or_else(|| ValueError::Percentage(text.to_owned()))
    }
}

impl fmt::Display for MemorySize {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MemorySize::Bytes(bytes) => ByteSize(*bytes).fmt(out),
            MemorySize::Percent(percent) => write!(out, "{percent}%"),
        }
    }
}

impl FromStr for ListenAddress {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (host, port) = text.rsplit_once(':').ok_or_else(|| ValueError::NoPort(text.to_owned()))?;
        let port = port.parse().map_err(|_| ValueError::InvalidPort(text.to_owned()))?;
        let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        let host = bare.unwrap_or(host);
        let has_stray_colon = bare.is_none() && host.contains(':');
        if host.is_empty() || has_stray_colon || host.contains(char::is_whitespace) {
            return Err(ValueError::NoHost(text.to_owned()));
        }
        Ok(ListenAddress { host: host.to_owned(), port })
    }
}

impl fmt::Display for ListenAddress {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(out, "[{}]:{}", self.host, self.port)
        } else {
            write!(out, "{}:{}", self.host, self.port)
        }
    }
}

/// Validates a text against the `format` of its schema, and against `x-least` and `x-most`.
pub(crate) fn check_format(text: &str, schema: &Value) -> Result<(), String> {
    match schema["format"].as_str() {
        Some("duration") => bounded::<ConfigDuration>(text, schema),
        Some("size") => bounded::<ConfigSize>(text, schema),
        Some("memory") => text.parse::<MemorySize>().map(drop).map_err(|error| error.to_string()),
        Some("listen-address") => text.parse::<ListenAddress>().map(drop).map_err(|error| error.to_string()),
        Some(_) | None => Ok(()),
    }
}

fn bounded<T: FromStr<Err = ValueError> + PartialOrd>(text: &str, schema: &Value) -> Result<(), String> {
    let value = text.parse::<T>().map_err(|error| error.to_string())?;
    let is_below = parse_bound(schema, "x-least").is_some_and(|least: T| value < least);
    let is_above = parse_bound(schema, "x-most").is_some_and(|most: T| value > most);
    if is_below || is_above { Err(format!("{text:?} is out of range")) } else { Ok(()) }
}

/// Reads a bound that the schema gives as text.
fn parse_bound<T: FromStr>(schema: &Value, name: &str) -> Option<T> {
    schema.get(name).and_then(Value::as_str).and_then(|bound| bound.parse::<T>().ok())
}

/// A type that is a text with a format in files and schemas.
macro_rules! written_as_text {
    ($type:ty, $name:literal, $format:literal) => {
        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                to.collect_str(self)
            }
        }

        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                String::deserialize(from)?.parse().map_err(D::Error::custom)
            }
        }

        impl JsonSchema for $type {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> Cow<'static, str> {
                $name.into()
            }

            fn json_schema(_generator: &mut SchemaGenerator) -> Schema {
                json_schema!({ "type": "string", "format": $format })
            }
        }
    };
}

written_as_text!(ConfigDuration, "Duration", "duration");
written_as_text!(ConfigSize, "Size", "size");
written_as_text!(MemorySize, "MemorySize", "memory");
written_as_text!(ListenAddress, "ListenAddress", "listen-address");

#[cfg(test)]
mod tests;
