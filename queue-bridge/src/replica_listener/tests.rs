use super::*;
use service::ServerSettings;
use std::sync::atomic::Ordering;
use std::time::Duration;
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, eventually};

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_without_the_token_is_refused_and_loses_its_connection() {
    let address = ListenAddress::new("127.0.0.1", 0);
    let listener =
        bind(BindRequest { key: REPLICAS_KEY, address: &address, has_credentials: true, tls: None }).unwrap();
    let address = listener.address();
    let server = Server::new(ServerSettings { header: Duration::from_millis(500), ..ServerSettings::default() });
    let front = access_control("127.0.0.1".to_owned(), Secret::new("right".to_owned()));
    let listeners = ListenerGroup::new();
    listeners.serve("replicas", listener, server.clone(), front, axum::Router::new().fallback(async || "served"));

    let ask = |connection: &mut HttpConnection, header: (&str, &str)| {
        connection.request("GET", "/", &[header, (TENANT_HEADER, "shop")], &[]).map(|response| response.status)
    };
    tokio::task::block_in_place(|| {
        let mut replica = HttpConnection::connect(address, DEADLINE).unwrap();
        assert_eq!(ask(&mut replica, (TOKEN_HEADER, "right")).unwrap(), 200);
        let mut stranger = HttpConnection::connect(address, DEADLINE).unwrap();
        for header in [(TOKEN_HEADER, "wrong"), ("authorization", "Bearer right"), ("accept", "*/*")] {
            assert_eq!(ask(&mut stranger, header).unwrap(), 401, "{header:?}");
        }
        // The server logs each refusal that it counts.
        assert_eq!(server.counts.refused.load(Ordering::Relaxed), 3);
        eventually("the stranger's connection is closed", || ask(&mut stranger, ("accept", "*/*")).is_err());
        assert_eq!(ask(&mut replica, (TOKEN_HEADER, "right")).unwrap(), 200);
    });
    listeners.stop(DEADLINE).await;
}
