//! A gateway's requests count once, although its spans and its access log reach different collectors.

use super::Fleet;
use crate::calls::send_json;
use crate::endings::balanced_spans;
use crate::gateways::{SPRING_ROUTES, access_log, check_sent_errors_and_sampling, has_routes, send_spring_requests};
use testkit::eventually;

#[test]
#[ignore = "suite clickhouse"]
fn a_collector_stops_counting_an_access_log_once_another_has_stored_the_spans() {
    let fleet = Fleet::for_one_server();
    let [of_spans, of_logs] = [fleet.start("a"), fleet.start("b")];
    send_spring_requests(&of_spans);
    let found = has_routes(&of_logs, "service=gateway", &SPRING_ROUTES);
    assert_eq!(found["routes"][0]["upstream_p95_nano"], 40_099_800);
    check_sent_errors_and_sampling(&of_spans);

    let counted = || balanced_spans(&of_logs).received;
    send_json(&of_logs, "/v1/logs", &access_log("gateway", &[("/pay/1", 200)]));
    assert_eq!(counted(), 1);
    eventually("a line of the access log makes no span", || {
        let before = counted();
        send_json(&of_logs, "/v1/logs", &access_log("gateway", &[("/pay/1", 200)]));
        (counted() == before).then_some(())
    });

    let newcomer = fleet.start("c");
    for service in ["gateway", "gateway-without-spans"] {
        send_json(&newcomer, "/v1/logs", &access_log(service, &[("/pay/1", 200)]));
    }
    assert_eq!(balanced_spans(&newcomer).received, 1, "a collector knows the senders of spans from its start");
}
