//! The section `collector.syslog`: listeners for syslog.

use basics::TenantName;
use codecs::syslog::SenderZone;
use model::{IpRange, Zone};
use receivers::{SyslogSettings, SyslogTransport};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ListenAddress};
use std::net::IpAddr;

const KEY: &str = "collector.syslog";

/// A listener for syslog messages of RFC 5424 and RFC 3164.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SyslogConfig {
    /// The transport. `tls` uses the certificate of the section `tls`.
    pub protocol: SyslogProtocol,
    /// The address and port to listen on, such as `0.0.0.0:5514`.
    pub listen: ListenAddress,
    /// The addresses and networks that may send, such as `10.0.0.0/8`. List `127.0.0.1` too if this machine sends. Without a list,
    /// a listener on a loopback address admits all senders. A sender with a certificate of `security.client_certificates` needs no entry.
    #[serde(default)]
    pub allow: Vec<String>,
    /// The tenant of the messages. A client certificate brings its own.
    #[serde(default = "default_tenant")]
    pub tenant: String,
    /// The zone of timestamps that name none, such as `Asia/Seoul`. By default it is detected for each sender.
    #[serde(default)]
    pub timezone: Option<String>,
}

/// The transport of syslog.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SyslogProtocol {
    /// One message in each datagram.
    Udp,
    /// Messages that are counted, or end with a line break or a NUL.
    Tcp,
    /// The same over TLS.
    Tls,
}

fn default_tenant() -> String {
    TenantName::default_tenant().to_string()
}

impl SyslogConfig {
    /// The checked settings of the listener at this index.
    pub(crate) fn settings(&self, index: usize) -> SyslogSettings {
        SyslogSettings {
            key: format!("{KEY}[{index}].listen"),
            address: self.listen.clone(),
            transport: match self.protocol {
                SyslogProtocol::Udp => SyslogTransport::Udp,
                SyslogProtocol::Tcp => SyslogTransport::Tcp,
                SyslogProtocol::Tls => SyslogTransport::Tls,
            },
            tenant: self.tenant.parse().unwrap_or_else(|_| TenantName::default_tenant()),
            allowed: self.allow.iter().filter_map(|network| parse_network(network)).collect(),
            zone: self
                .timezone
                .as_deref()
                .and_then(Zone::parse)
                .map_or_else(|| SenderZone::Detected(local_zone()), SenderZone::Fixed),
        }
    }
}

/// Returns the time zone of this host, or UTC if it is unknown.
fn local_zone() -> Zone {
    service::clock::local_zone_name().and_then(|name| Zone::parse(&name)).unwrap_or(Zone::Utc)
}

/// Reports invalid values, and listeners that no sender could use.
pub(super) fn check(all: &[SyslogConfig], check: &mut Check<'_>) {
    for (index, destination) in all.iter().enumerate() {
        let key = |name: &str| format!("{KEY}[{index}].{name}");
        for network in destination.allow.iter().filter(|network| parse_network(network).is_none()) {
            let allowed = "an IP address, or a network such as 10.0.0.0/8";
            check.refuse(&[&key("allow")], format!("{network:?} is not a valid network"), allowed);
        }
        if destination.tenant.parse::<TenantName>().is_err() {
            let allowed = "1 to 64 of a-z, 0-9, _ and -, beginning with a letter or digit";
            check.refuse(&[&key("tenant")], format!("{:?} is not a valid tenant name", destination.tenant), allowed);
        }
        if let Some(name) = destination.timezone.as_ref().filter(|name| Zone::parse(name).is_none()) {
            check.refuse(
                &[&key("timezone")],
                format!("{name:?} is not a time zone"),
                "UTC, +09:00, or a name such as Asia/Seoul",
            );
        }
        let is_tls = destination.protocol == SyslogProtocol::Tls;
        if is_tls && !check.is_written("tls.certificate_file") {
            check.refuse(
                &[&key("protocol")],
                "TLS needs a certificate",
                "`tls` together with tls.certificate_file and tls.key_file",
            );
        }
        let is_local =
            destination.listen.resolve().iter().flatten().all(|address| address.ip().to_canonical().is_loopback());
        if !is_local && destination.allow.is_empty() && !(is_tls && check.is_written("security.client_certificates")) {
            let message =
                format!("{} is reachable from the network, but no sender there is allowed", destination.listen);
            let allowed = "a listener with a line such as `allow: [10.0.0.0/8]`, since syslog has no tokens";
            check.refuse(&[&key("listen")], message, allowed);
        }
    }
}

/// Reads `10.0.0.0/8`, or one address.
fn parse_network(text: &str) -> Option<IpRange> {
    let (address, prefix) = text.split_once('/').map_or((text, None), |(address, prefix)| (address, Some(prefix)));
    let address: IpAddr = address.parse().ok()?;
    prefix.map_or_else(|| IpRange::new(address, address), |prefix| IpRange::network(address, prefix.parse().ok()?))
}
