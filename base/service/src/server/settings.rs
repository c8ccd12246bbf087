//! The deadlines and caps of a server.

use std::time::Duration;

use crate::limits::{
    CONNECTION_WINDOW_BYTES, CONNECTION_WINDOW_BYTES_MIN, CONNECTIONS_PER_PORT_MAX, HTTP_PORTS,
    STREAMS_PER_CONNECTION_MAX, WINDOW_BYTES_PER_STREAM,
};

/// The timeouts and limits of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerSettings {
    /// From the connection to its first byte.
    pub first_byte: Duration,
    /// From the first byte of a request to the end of its header, and for the preface of HTTP/2.
    pub header: Duration,
    /// From a response to the next request.
    pub idle: Duration,
    /// Longest wait for the next byte of a body.
    pub body_idle: Duration,
    /// Waiting time for a body that does not count against its rate.
    pub body_grace: Duration,
    /// Bytes required for each second of waiting beyond the grace period.
    pub body_bytes_per_second_min: u64,
    /// All waiting time for one body, whatever its rate. A large beginning would otherwise earn hours, and hold its memory as long.
    pub body_total: Duration,
    /// Longest wait for the peer to take a response.
    pub write_stalled: Duration,
    /// Age at which a connection is retired, so that load spreads again; up to a tenth is added at random.
    pub age_max: Duration,
    /// How long running requests may continue after their connection was retired. The peer has been told to open a new
    /// one.
    pub retired: Duration,
    /// TLS handshake.
    pub handshake: Duration,
    /// Silence after which an HTTP/2 peer is pinged.
    pub ping_interval: Duration,
    /// How long a ping may stay unanswered.
    pub ping_timeout: Duration,
    /// How long requests may still run after the process was told to stop.
    pub drain: Duration,
    /// What a peer may send on one connection before it is read; half of it on one stream of HTTP/2.
    pub window_bytes: u32,
    /// Connections at once to one port.
    pub connections_max: usize,
    /// Connections at once from one address. See [`Connections::new`](crate::Connections::new).
    pub connections_per_peer_max: usize,
}

/// How fast a body must arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pace {
    /// Longest wait for the next byte.
    pub(crate) idle: Duration,
    /// Waiting time that does not count against the rate.
    pub(crate) grace: Duration,
    /// Bytes required for each further second of waiting.
    pub(crate) bytes_per_second_min: u64,
    /// All waiting time.
    pub(crate) total: Duration,
}

impl Default for ServerSettings {
    fn default() -> Self {
        ServerSettings {
            first_byte: Duration::from_secs(5),
            header: Duration::from_secs(10),
            idle: Duration::from_secs(60),
            body_idle: Duration::from_secs(10),
            body_grace: Duration::from_secs(10),
            body_bytes_per_second_min: 1024,
            body_total: Duration::from_secs(120),
            write_stalled: Duration::from_secs(30),
            age_max: Duration::from_secs(3600),
            retired: Duration::from_secs(900),
            handshake: Duration::from_secs(10),
            ping_interval: Duration::from_secs(20),
            ping_timeout: Duration::from_secs(10),
            drain: Duration::from_secs(10),
            window_bytes: CONNECTION_WINDOW_BYTES,
            connections_max: CONNECTIONS_PER_PORT_MAX,
            connections_per_peer_max: 256,
        }
    }
}

impl ServerSettings {
    /// Shrinks the windows, and then lowers the cap, so that the unread bytes of all ports fit into `bytes`.
    #[must_use]
    pub fn fit_into(mut self, bytes: u64) -> ServerSettings {
        let bytes_per_port = usize::try_from(bytes).unwrap_or(usize::MAX) / HTTP_PORTS;
        let window = bytes_per_port / self.connections_max.max(1);
        self.window_bytes =
            u32::try_from(window).unwrap_or(u32::MAX).clamp(CONNECTION_WINDOW_BYTES_MIN, self.window_bytes);
        let fitting = bytes_per_port / usize::try_from(self.window_bytes).unwrap_or(usize::MAX);
        self.connections_max = self.connections_max.min(fitting.max(16));
        self
    }

    /// The read buffer of an HTTP/1.1 connection; a header always fits.
    pub(crate) fn http1_buffer_bytes(&self) -> usize {
        usize::try_from(self.window_bytes / 2).unwrap_or(usize::MAX)
    }

    /// HTTP/2 streams at once on a connection. Clients queue further requests, or open another connection.
    pub(crate) fn streams_max(&self) -> u32 {
        (self.window_bytes / WINDOW_BYTES_PER_STREAM).clamp(1, STREAMS_PER_CONNECTION_MAX)
    }

    pub(crate) fn pace(&self) -> Pace {
        Pace {
            idle: self.body_idle,
            grace: self.body_grace,
            bytes_per_second_min: self.body_bytes_per_second_min,
            total: self.body_total,
        }
    }

    /// How often a connection is checked: often enough for its shortest deadline, and at least once a second.
    pub(crate) fn tick(&self) -> Duration {
        let shortest = [self.first_byte, self.header, self.idle, self.write_stalled, self.age_max]
            .into_iter()
            .min()
            .unwrap_or(self.idle);
        (shortest / 8).clamp(Duration::from_millis(5), Duration::from_secs(1))
    }
}
