//! `grpc.health.v1.Health/Check`, which load balancers and mesh sidecars call.
//!
//! It answers SERVING for any service name, since the call itself proves that connections are accepted. Each response
//! and `/readyz` say whether the log accepts writes.

use crate::otlp_grpc;
use crate::reply::ReplyBody;
use bytes::Bytes;
use http::{Request, Response};
use http_body::Body;

pub(crate) const CHECK_PATH: &str = "/grpc.health.v1.Health/Check";

/// `HealthCheckResponse { status: SERVING }`: field 1, varint 1.
const SERVING: [u8; 2] = [0x08, 0x01];

pub(crate) async fn check<B: Body<Data = Bytes>>(_request: Request<B>) -> Response<ReplyBody> {
    otlp_grpc::unary(&SERVING)
}
