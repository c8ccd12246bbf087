//! Where senders, and the versions of OpenTelemetry's conventions, put what the collector needs to know.
//!
//! Each list has the current name of OpenTelemetry first. The web UI reads these lists from `conventions.json`, which a test of the
//! crate `ui` compares with them.

pub mod gateways;

use crate::peer::{self, PEER_KEYS};

/// The pod of a sender. Alloy and Promtail send a label to the Loki API.
pub const POD: [&str; 2] = ["k8s.pod.name", "pod"];
/// Its namespace in Kubernetes.
pub const NAMESPACE: [&str; 2] = ["k8s.namespace.name", "namespace"];
/// Its node. Alloy's examples have both labels.
pub const NODE: [&str; 3] = ["k8s.node.name", "node", "node_name"];
/// What tells the instances of a service apart, the most readable first.
pub const INSTANCE: [&str; 3] = [POD[0], "service.instance.id", "host.name"];

/// The status of an HTTP response in a span.
pub const HTTP_STATUS: [&str; 2] = ["http.response.status_code", "http.status_code"];
/// Micrometer's attribute for that status. It is one only beside [`MICROMETER_OUTCOME`].
pub const MICROMETER_STATUS: &str = "status";
/// Micrometer's class of that status, such as `CLIENT_ERROR`.
pub const MICROMETER_OUTCOME: &str = "outcome";
/// The status of a gRPC response in a span.
pub const GRPC_STATUS: [&str; 2] = ["rpc.response.status_code", "rpc.grpc.status_code"];

/// The server that a span calls.
pub const CALLED_SERVER: [&str; 4] = peer_keys(peer::SERVER);
/// The queue or topic that a span sends to.
pub const CALLED_DESTINATION: [&str; 3] = peer_keys(peer::DESTINATION);
/// The provider of the language model that a span calls.
pub const CALLED_PROVIDER: [&str; 4] = peer_keys(peer::MODEL_PROVIDER);

/// The id of a log record. Records with equal ids and equal contents are copies of each other.
pub const RECORD_ID_KEY: &str = "log.record.uid";

/// Attributes of spans that the conventions have renamed, each with the earlier name under which stores summarize it.
///
/// A span that has only the new name gets the earlier one too, when it is decoded.
const RENAMED: [(&str, &str); 1] = [("service.peer.name", "peer.service")];

/// The earlier name of an attribute of spans, if it is stored under that one too.
#[inline]
pub fn earlier_key(key: &[u8]) -> Option<&'static str> {
    RENAMED.iter().find(|(current, _)| current.as_bytes() == key).map(|(_, earlier)| *earlier)
}

const fn peer_keys<const N: usize>(numbers: [usize; N]) -> [&'static str; N] {
    let mut keys = [""; N];
    let mut index = 0;
    while index < N {
        keys[index] = PEER_KEYS[numbers[index]];
        index += 1;
    }
    keys
}
