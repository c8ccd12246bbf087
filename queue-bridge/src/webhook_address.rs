//! Restricts the addresses that webhooks may reach.
//!
//! Any caller that can set a subscription can make this process send requests. So names are resolved here, and
//! connections go only to allowed addresses. A name's addresses are checked at each connection, not when the
//! subscription is set.
//!
//! A proxy resolves a name again, and may get other addresses. So a plain request names the checked address instead. An HTTPS request
//! keeps the name, because it is sent only to a server that has a certificate for that name.

use crate::limits::LOOKUPS_AT_ONCE;
use http::{HeaderValue, Request, header};
use service::http_client::dns::{Addrs, Name, Resolve, Resolving};
use service::http_client::{Url, normalised};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use tokio::sync::Semaphore;

/// The error message for a refused address.
pub(crate) const REFUSED: &str =
    "webhooks to private networks are refused; set queue.webhooks.allow_private: true to allow them";

/// Cloud metadata addresses, which serve credentials or machine settings, that no range below covers: those of Azure
/// and Alibaba, and the IPv6 ones of AWS, Google and Scaleway.
const METADATA: [IpAddr; 5] = [
    IpAddr::V4(Ipv4Addr::new(168, 63, 129, 16)),
    IpAddr::V4(Ipv4Addr::new(100, 100, 100, 200)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254)),
    IpAddr::V6(Ipv6Addr::new(0xfd20, 0xce, 0, 0, 0, 0, 0, 0x254)),
    IpAddr::V6(Ipv6Addr::new(0xfd00, 0x42, 0, 0, 0, 0, 0, 0x42)),
];

/// Tells whether a webhook may reach an address. Cloud metadata addresses are never allowed.
pub(crate) fn is_allowed(ip: IpAddr, allow_private: bool) -> bool {
    let ip = match ip {
        IpAddr::V4(_) => ip,
        IpAddr::V6(ip) => embedded(ip).map_or(IpAddr::V6(ip), IpAddr::V4),
    };
    !METADATA.contains(&ip)
        && match ip {
            IpAddr::V4(ip) => is_allowed_v4(ip, allow_private),
            IpAddr::V6(ip) => is_allowed_v6(ip, allow_private),
        }
}

fn is_allowed_v4(ip: Ipv4Addr, allow_private: bool) -> bool {
    let [first, second, third, _] = ip.octets();
    let is_private = ip.is_private() || ip.is_loopback() || (first == 100 && (64..128).contains(&second));
    let is_special = first == 0
        || first >= 224
        || ip.is_link_local()
        || ip.is_documentation()
        || matches!((first, second, third), (192, 0, 0) | (192, 88, 99))
        || (first == 198 && (18..20).contains(&second));
    !is_special && (allow_private || !is_private)
}

/// In IPv6 only global unicast, 2000::/3, is public; of the rest, two ranges are private networks.
fn is_allowed_v6(ip: Ipv6Addr, allow_private: bool) -> bool {
    let is_private = ip.is_loopback() || ip.is_unique_local();
    let is_public = match ip.segments() {
        // Protocol assignments, including Teredo, which can reach any IPv4 address; and documentation.
        [0x2001, second, ..] if second < 0x200 => false,
        [0x2001, 0xdb8, ..] => false,
        [0x3fff, second, ..] if second < 0x1000 => false,
        [first, ..] => first & 0xe000 == 0x2000,
    };
    is_public || (allow_private && is_private)
}

/// The IPv4 address embedded in an IPv6 one: compatible, mapped, translated, NAT64, 6to4 or ISATAP.
fn embedded(ip: Ipv6Addr) -> Option<Ipv4Addr> {
    match ip.segments() {
        [0, 0, 0, 0, 0, 0, 0, 0 | 1] => None,
        [0, 0, 0, 0, 0, 0 | 0xffff, high, low]
        | [0, 0, 0, 0, 0xffff, 0, high, low]
        | [0x64, 0xff9b, 0, 0, 0, 0, high, low]
        | [_, _, _, _, 0 | 0x200, 0x5efe, high, low] => Some(ipv4_from_segments(high, low)),
        [0x2002, high, low, ..] => Some(ipv4_from_segments(high, low)),
        _ => None,
    }
}

/// Joins two segments of an IPv6 address.
fn ipv4_from_segments(high: u16, low: u16) -> Ipv4Addr {
    Ipv4Addr::from((u32::from(high) << 16) | u32::from(low))
}

/// Limits concurrent lookups: the system may take a long time to report an unknown name.
static LOOKUPS: Semaphore = Semaphore::const_new(LOOKUPS_AT_ONCE);

/// Resolves names, and leaves out what is not allowed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct GuardedResolver {
    pub(crate) allow_private: bool,
}

impl Resolve for GuardedResolver {
    fn resolve(&self, name: Name) -> Resolving {
        let allow_private = self.allow_private;
        Box::pin(async move {
            let mut addresses = look_up(name.as_str()).await?;
            addresses.retain(|address| is_allowed(address.ip(), allow_private));
            if addresses.is_empty() {
                return Err(refused().into());
            }
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}

impl GuardedResolver {
    /// Checks the host name of a request that goes through a proxy, and pins a plain request to a checked address.
    pub(crate) async fn guard_proxied<B>(self, request: &mut Request<B>) -> io::Result<()> {
        let url = normalised(request.uri()).ok_or_else(refused)?;
        // `may_lead_to` has checked an IP address.
        let Some(name) = url.domain() else { return Ok(()) };
        let target = self.proxy_target(&url, &look_up(name).await?).ok_or_else(refused)?;
        let host = url.port().map_or_else(|| name.to_owned(), |port| format!("{name}:{port}"));
        request.headers_mut().insert(header::HOST, HeaderValue::try_from(host).map_err(io::Error::other)?);
        *request.uri_mut() = target.as_str().parse().map_err(io::Error::other)?;
        Ok(())
    }

    /// The URL to request from a proxy. All addresses of its host must be allowed, because the proxy may choose any.
    fn proxy_target(self, url: &Url, addresses: &[SocketAddr]) -> Option<Url> {
        // IPv4 is preferred, because the proxy may lack IPv6.
        let pinned = addresses.iter().min_by_key(|address| address.is_ipv6())?;
        let mut target = url.clone();
        if url.scheme() == "http" {
            target.set_ip_host(pinned.ip()).ok()?;
        }
        addresses.iter().all(|address| is_allowed(address.ip(), self.allow_private)).then_some(target)
    }
}

async fn look_up(name: &str) -> io::Result<Vec<SocketAddr>> {
    let _permit = LOOKUPS.acquire().await.map_err(io::Error::other)?;
    Ok(tokio::net::lookup_host((name, 0)).await?.collect())
}

fn refused() -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, REFUSED)
}

#[cfg(test)]
mod tests;
