//! `outrigger gate` and `outrigger diff`: on the demo's faults and healthy builds, in a CI job, and as Flagger's webhook.

use crate::endings::{balanced, stopped_cleanly};
use serde_json::{Value, json};
use std::process::{Command, Stdio};
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, reserve_address};
use tests::environment::require_program;

/// A collector, and a directory to work in.
struct Fleet {
    process: OutriggerProcess,
    dir: tempfile::TempDir,
}

impl Fleet {
    fn start() -> Fleet {
        let dir = tempfile::tempdir().unwrap();
        Fleet { process: OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap(), dir }
    }

    fn with_demo(options: &str) -> Fleet {
        let fleet = Fleet::start();
        fleet.check(&format!("outrigger demo --once --seed 7 {options}"), 0, "requests");
        balanced(&fleet.process);
        crate::endings::balanced_spans(&fleet.process);
        fleet
    }

    /// Runs a script, checks its exit code and a part of its output, and returns its standard output.
    #[track_caller]
    fn check(&self, script: &str, code: i32, part: &str) -> String {
        let path = format!("{}:{}", binary_path().parent().unwrap().display(), std::env::var("PATH").unwrap());
        let mut command = Command::new("sh");
        command.args(["-eu", "-c", script]).env_clear().env("PATH", path).current_dir(self.dir.path());
        command.env("OUTRIGGER_URL", format!("http://{}", self.process.web));
        let output = command.env("OTLP", self.process.otlp_http.to_string()).stdin(Stdio::null()).output().unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        let notes = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(code), "{script}\n{printed}{notes}");
        assert!(printed.contains(part) || notes.contains(part), "{part} is not in:\n{printed}{notes}");
        printed
    }

    fn flagger(&self, metadata: &Value) -> (u16, String) {
        let body = json!({ "name": "cart", "namespace": "shop", "phase": "Progressing", "checksum": "1", "metadata": metadata });
        let mut connection = HttpConnection::connect(self.process.web, DEADLINE).unwrap();
        let headers = [("content-type", "application/json")];
        let response =
            connection.request("POST", "/api/v1/gate/flagger", &headers, body.to_string().as_bytes()).unwrap();
        (response.status, response.text())
    }
}

/// `serve VERSION FROM UNTIL FAILING QUERIES` sends the spans of 40 requests a second, between two times in seconds from now. One
/// in FAILING fails.
const SERVE: &str = r#"
serve() {
  awk -v version="$1" -v from="$2" -v until="$3" -v failing="$4" -v queries="$5" -v now="$(date +%s)" -v seed="$$" 'BEGIN {
    printf "{\"resourceSpans\":[{\"resource\":{\"attributes\":[{\"key\":\"service.name\",\"value\":{\"stringValue\":\"pay\"}},"
    printf "{\"key\":\"service.version\",\"value\":{\"stringValue\":\"%s\"}}]},\"scopeSpans\":[{\"spans\":[", version
    for (n = 0; n < (until - from) * 40; n++) for (id = 1; id <= queries + 1; id++) {
      time = sprintf("%d%03d", now + from + int(n / 40), n % 40 * 25)
      printf "%s{\"traceId\":\"%08x%08x%016x\",\"spanId\":\"%016x\",", (n || id > 1 ? "," : ""), version, seed, n + 1, id
      printf "\"startTimeUnixNano\":\"%s000000\",\"endTimeUnixNano\":\"%s500000\",", time, time
      if (id > 1) printf "\"name\":\"SELECT\",\"kind\":3,\"parentSpanId\":\"%016x\"}", 1
      else printf "\"name\":\"POST <charges>\",\"kind\":2,\"status\":{\"code\":%d}}", (failing && n % failing == 0 ? 2 : 0)
    }
    print "]}]}]}"
  }' | curl -fsS -o /dev/null -H 'content-type: application/json' --data-binary @- "http://$OTLP/v1/traces"
}
"#;

/// A job that deploys, asks the gate, and rolls back.
const JOB: &str = r#"
export GITHUB_STEP_SUMMARY=summary.md
deploy &
status=0
outrigger gate pay "$VERSION" --for 20s --format github --junit gate.xml || status=$?
wait
case $status in
  0) echo "promoted $VERSION" ;;
  1) echo "rolled back $VERSION"; exit 1 ;;
  *) echo "left to a person"; exit "$status" ;;
esac
"#;

mod suite_sdks {
    use super::*;

    #[test]
    #[ignore = "suite sdks"]
    fn a_job_waits_for_its_version_and_rolls_back_only_a_worse_one() {
        require_program("curl");
        require_program("python3");
        let fleet = Fleet::start();
        fleet.check(&format!("{SERVE} serve 1 -110 -80 0 1"), 0, "");
        // The version appears only once the gate waits for it. Its times are in the past, which keeps the test short.
        let job = |version: u8, serves: &str| {
            format!("{SERVE} deploy() {{ sleep 2; serve {version} {serves}; }}; VERSION={version} {JOB}")
        };
        fleet.check(&job(2, "-75 -50 0 1"), 0, "promoted 2");
        let printed = fleet.check(&job(3, "-45 -20 5 1"), 1, "rolled back 3");
        assert!(
            printed.contains("\n::error title=outrigger gate::POST <charges>: 20.0%25 errors, was 0.0%25%0Ahttp://"),
            "{printed}"
        );
        fleet.check("cat summary.md", 0, "### `pay 3 is worse`");
        let read = "import xml.etree.ElementTree as tree; print(tree.parse('gate.xml').find('testcase/failure').text)";
        fleet.check(&format!("python3 -c \"{read}\""), 0, "POST <charges>: 20.0% errors");
        fleet.check("outrigger gate pay 3 --for 1h --warm-up 1s", 1, "pay 3 is worse");
        fleet.check("outrigger gate pay 2 --for 20s", 0, "add --since now");
        fleet.check("outrigger gate pay 1 --for 20s --since now --wait 1s", 2, "has not sent any spans");
        fleet.check("outrigger gate pay 4 --for 20s --wait 1s --json", 2, "\"reason\":\"not_seen\"");

        // No other failure looks like a verdict.
        fleet.check("outrigger gate", 64, "Usage");
        fleet.check("outrigger gate pay 2 --for soon", 64, "soon");
        fleet.check("outrigger gate pay 2 --at soon", 64, "is not a time");
        fleet.check("outrigger gate pay ''", 64, "version must be a name");
        fleet.check("outrigger gate pay 2 --token-file absent", 64, "token file");
        fleet.check(&format!("outrigger gate pay 2 --url http://{}", reserve_address().unwrap()), 69, "");

        let laptop = Fleet::start();
        laptop.check(&format!("{SERVE} serve 5 -5 -4 0 12"), 0, "");
        crate::endings::balanced_spans(&laptop.process);
        let beside = format!("outrigger diff pay --against http://{} --against 2", fleet.process.web);
        laptop.check(&beside, 0, "POST <charges> → SELECT: 12 calls per request at p50, was 1");
        stopped_cleanly(laptop.process);
        stopped_cleanly(fleet.process);
    }

    #[test]
    #[ignore = "suite sdks"]
    fn a_gate_survives_a_collector_that_is_briefly_away() {
        require_program("curl");
        let dir = tempfile::tempdir().unwrap();
        let front = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", front.local_addr().unwrap());
        let fleet = Fleet::start();
        fleet.check(&format!("{SERVE} serve 1 -110 -80 0 1"), 0, "");
        let mut gate = Command::new(binary_path());
        gate.args(["gate", "pay", "2", "--for", "20s", "--wait", "2m", "--url", &url]).current_dir(dir.path());
        let gate = gate.env_clear().stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        // The first look is answered, the second breaks off, and the version is there for the third.
        for check in 0..3 {
            let (mut client, _) = front.accept().unwrap();
            if check == 1 {
                fleet.check(&format!("{SERVE} serve 2 -75 -50 0 1"), 0, "");
                crate::endings::balanced_spans(&fleet.process);
                continue;
            }
            let mut server = std::net::TcpStream::connect(fleet.process.web).unwrap();
            let mut from = server.try_clone().unwrap();
            let mut to = client.try_clone().unwrap();
            let back = std::thread::spawn(move || std::io::copy(&mut from, &mut to).is_ok());
            basics::ignore_error(std::io::copy(&mut client, &mut server), "the client may reset its connection");
            server.shutdown(std::net::Shutdown::Both).unwrap();
            back.join().unwrap();
        }
        let output = gate.wait_with_output().unwrap();
        assert_eq!(output.status.code(), Some(0), "{output:?}");
        stopped_cleanly(fleet.process);
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn the_usual_faults_of_the_demo_are_reported_as_new_versions() {
        let fleet = Fleet::with_demo("--deploy-every 6");
        fleet.check("outrigger gate stock 1.31.0-b2 --for 6m", 1, "→ postgresql/stock SELECT stock: p");
        fleet.check("outrigger gate payment 2.14.0-b5 --for 6m", 1, "no rounding rule for KRW");
        let printed = fleet.check("outrigger gate cart 3.4.0-b8 --for 6m", 1, "→ redis GET cart: 7");
        // Each link finds records.
        for link in printed.lines().filter_map(|line| line.split_once("/ui/")).map(|(_, link)| link) {
            let target = link.replace("traces?", "spans/search?").replace("logs?", "logs/search?");
            // The gate was given no environment, so the link selects all. The API has no selector and searches all anyway.
            let (before, after) = target.split_once("&env=%2A").expect(link);
            let target = format!("{before}{after}");
            let found = get(fleet.process.web, &format!("/api/v1/{target}"), DEADLINE).unwrap().json().unwrap();
            assert!(found["records"][0].is_object(), "{link}: {found}");
        }
        // A caller that is deployed at the same time is not rolled back.
        fleet.check("outrigger gate checkout 2.9.1-b5 --for 6m", 2, "the problem is in payment");
        fleet.check("outrigger gate payment 2.14.0-b5 --for 6m --at -45m", 2, "has not sent any spans");

        let run = |version, verdict| fleet.flagger(&json!({ "version": version, "for": "6m", "succeed_on": verdict }));
        let statuses = ["3.4.0-b3", "3.4.0-b8", "9"].map(|version| ["no_worse", "worse"].map(|it| run(version, it).0));
        assert_eq!(statuses, [[200, 412], [412, 200], [412, 412]]);
        assert!(run("3.4.0-b8", "no_worse").1.starts_with("cart 3.4.0-b8 is worse: GET /carts/{id}: "));
        assert_eq!((fleet.flagger(&Value::Null).0, fleet.flagger(&json!({ "fro": "1m" })).0), (412, 400));

        fleet.check("outrigger diff stock 1.31.0-b4 --against 1.31.0-b2", 0, "better    GET /products/{sku}: p");
        let times = "--start -12m --end -7m --against-start -25m --against-end -15m";
        fleet.check(&format!("outrigger diff cart {times}"), 0, "worse     GET /carts/{id}: ");
        stopped_cleanly(fleet.process);
    }

    #[test]
    #[ignore = "suite properties"]
    fn the_lasting_faults_of_the_demo_are_reported_as_new_versions() {
        let fleet = Fleet::with_demo("--incident slow-tenant --incident poison-message --deploy-every 12");
        fleet.check("outrigger gate checkout 2.9.1-b3 --for 12m", 1, "slow query took");
        fleet.check("outrigger gate mail 1.2.7-b3 --for 12m", 1, "process orders: ");
        stopped_cleanly(fleet.process);
        let fleet = Fleet::with_demo("--incident memory-leak");
        fleet.check("outrigger gate thumbs 3.3.0 --for 10m", 1, "calls from gateway: ");
        stopped_cleanly(fleet.process);
    }

    #[test]
    #[ignore = "suite properties"]
    fn none_of_54_healthy_versions_is_refused() {
        let fleet = Fleet::with_demo("--calm --deploy-every 6 --rate 5");
        let services =
            ["gateway 5.0.2", "checkout 2.9.1", "cart 3.4.0", "stock 1.31.0", "payment 2.13.4", "mail 1.2.7"];
        for (service, build) in services.into_iter().flat_map(|service| (1..10).map(move |build| (service, build))) {
            fleet.check(&format!("outrigger gate {service}-b{build} --for 345s"), 0, "is no worse");
        }
        stopped_cleanly(fleet.process);
    }
}
