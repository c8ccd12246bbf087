//! Real receivers on loopback: one that is silent, one that refuses an alert, one that comes back.

use super::*;
use model::{NAME_LABEL, SeriesSink};
use promql::{Point, PromqlError, Query, QueryOutput, Value as PromqlValue};
use rules::{AlertRule, Group, Querier, Rule, RuleKind};
use serde_json::json;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use testkit::{eventually, eventually_async};

/// More than any test sends through a channel.
const MESSAGES_MAX: usize = 10_000;

/// Says that these jobs are down.
struct Down(&'static [&'static str]);

impl Querier for Down {
    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn ask(&self, _: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError> {
        let point = |job: &&str| {
            let labels = [("job", *job), (NAME_LABEL, "up")].map(|(name, value)| (name.into(), value.into()));
            Point { labels: LabelSet::new(labels.into()), time_ms, value: f64::NAN, histogram: None }
        };
        let value = PromqlValue::Vector(self.0.iter().map(point).collect());
        Ok(QueryOutput { value, warnings: Vec::new(), infos: Vec::new(), samples_read: 0 })
    }
}

pub(super) fn batch(jobs: &'static [&'static str]) -> AlertBatch {
    evaluated(&mut group(), 1, jobs)
}

pub(super) fn group() -> Group {
    let alert =
        AlertRule { name: "Down".to_owned(), hold: Duration::ZERO, keep_firing: Duration::ZERO, annotations: vec![] };
    let query = Ok(rules::RuleQuery::Metrics(Query::parse("up").unwrap()));
    let rule = Rule { query, labels: vec![], kind: RuleKind::Alert(alert) };
    Group::new("g".to_owned(), "f".to_owned(), Duration::from_secs(60), vec![rule])
}

pub(super) fn evaluated(group: &mut Group, minute: i64, jobs: &'static [&'static str]) -> AlertBatch {
    let told = group.evaluate(minute * 60_000, &Down(jobs), &mut |_: &mut dyn FnMut(&mut dyn SeriesSink)| ()).to_send;
    AlertBatch { alerts: told, validity: Duration::from_secs(240), external_url: String::new() }
}

/// A webhook that tells what it has taken, and answers 400 to messages that name a poisoned job.
struct Webhook {
    url: String,
    taken: std::sync::mpsc::Receiver<String>,
    is_well: Arc<AtomicBool>,
    response_count: Arc<AtomicUsize>,
}

fn webhook() -> Webhook {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/hook", socket.local_addr().unwrap());
    let (tell, taken) = std::sync::mpsc::sync_channel(MESSAGES_MAX);
    let is_well = Arc::new(AtomicBool::new(true));
    let well = Arc::clone(&is_well);
    let response_count = Arc::new(AtomicUsize::new(0));
    let answered = Arc::clone(&response_count);
    std::thread::spawn(move || {
        for (number, stream) in socket.incoming().enumerate() {
            let mut reader = BufReader::new(stream.unwrap());
            let mut length = 0;
            loop {
                let mut line = String::new();
                if reader.read_line(&mut line).unwrap_or(0) < 3 {
                    break;
                }
                if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
                    length = value.trim().parse().unwrap();
                }
            }
            let mut body = vec![0; length];
            reader.read_exact(&mut body).unwrap();
            let body = String::from_utf8(body).unwrap();
            let status = match (well.load(Ordering::Acquire), body.contains("poison")) {
                (false, _) => "503 Service Unavailable",
                (true, true) => "400 Bad Request",
                (true, false) if body.contains("crash") || (body.contains("early") && number < 2) => {
                    "500 Internal Server Error"
                }
                (true, false) if body.contains("eager") && number == 0 => "429 Too Many Requests\r\nretry-after: 2",
                (true, false) => "200 OK",
            };
            let response = format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            reader.get_mut().write_all(response.as_bytes()).unwrap();
            answered.fetch_add(1, Ordering::Release);
            if status.starts_with("200") && tell.send(body).is_err() {
                return;
            }
        }
    });
    Webhook { url, taken, is_well, response_count }
}

impl Webhook {
    /// The jobs of the next message.
    fn next(&self) -> Vec<String> {
        let message = self.taken.recv_timeout(testkit::DEADLINE).unwrap();
        let message: Value = serde_json::from_str(&message).unwrap();
        let alerts = message["alerts"].as_array().unwrap();
        alerts.iter().map(|alert| alert["labels"]["job"].as_str().unwrap().to_owned()).collect()
    }
}

fn notifier(webhooks: Vec<String>, batch: mpsc::Receiver<AlertBatch>, silences: Arc<Silences>) -> Notifier {
    let log = NotificationLog::new(Arc::new(testkit::faulty_disk::FaultyDisk::new(0)), std::path::Path::new("/"));
    let clock: Arc<dyn Clock> = crate::silences::tests::clock();
    Notifier::new(&ReceiverSettings { webhooks, ..ReceiverSettings::default() }, log, batch, silences, &clock)
}

#[test]
fn the_time_of_the_first_delivery_survives_a_restart() {
    let batch = batch(&["a"]);
    let alert = &batch.alerts[0];
    let key = route::alert_key(alert);
    // An Alertmanager has no route, and gets the alert again after the restart.
    for route in [Some(Route::default()), None] {
        let mut before = UnsentAlerts::restored(route.as_ref(), &ReceiverLog::default());
        before.add(&batch, Instant::now());
        before.note_delivered(&batch.alerts, Instant::now());
        before.first_deliveries.note_accepted(alert, 90_000);
        let saved = log::encode(&[(7, before.to_log())].into());
        let mut after = UnsentAlerts::restored(route.as_ref(), &log::decode(&saved).unwrap()[&7]);
        after.add(&batch, Instant::now());
        after.first_deliveries.note_accepted(alert, 600_000);
        assert_eq!(after.first_deliveries.accepted_ms(key), Some(90_000));
    }
}

#[test]
fn a_log_without_first_deliveries_gives_the_time_of_the_last_message() {
    let entry = [7, 11, 60_000, 75_000].map(i64::to_le_bytes);
    let saved = log::decode(&[entry.as_flattened(), &[0]].concat()).unwrap();
    assert_eq!(saved[&7].restore_first_deliveries().accepted_ms((11, 60_000)), Some(75_000));
}

/// The queue of a receiver with this route.
pub(super) fn routed(route: Route) -> UnsentAlerts {
    UnsentAlerts { router: Some(Router::new(route, Vec::new())), ..UnsentAlerts::default() }
}

fn next_body(unsent: &mut UnsentAlerts) -> Value {
    for_webhook(&unsent.next_message(9, Instant::now()).unwrap(), &Route::default(), "")
}

/// Tells these webhooks of news, and ends when all have heard.
fn tell(urls: Vec<String>, all: Vec<AlertBatch>) -> std::thread::JoinHandle<()> {
    std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async {
            let (batch, receiver) = mpsc::channel(all.len());
            for silence in all {
                batch.send(silence).await.unwrap();
            }
            drop(batch);
            let silences = Arc::new(crate::silences::tests::empty());
            notifier(urls, receiver, silences).run(Shutdown::new()).await;
        });
    })
}

#[test]
fn a_message_to_a_webhook_holds_one_group_and_says_what_its_alerts_share() {
    let mut batch = batch(&["cart", "stock", "other"]);
    batch.alerts[1].labels = LabelSet::new(vec![("alertname".into(), "Slow".into())]);
    let mut unsent = routed(Route::default());
    unsent.add(&batch, Instant::now());
    let message = next_body(&mut unsent);
    assert_eq!(message["groupKey"], "{}:{alertname=\"Down\"}");
    assert_eq!([&message["groupLabels"], &message["commonLabels"]], [&json!({ "alertname": "Down" }); 2]);
    assert_eq!(message["alerts"].as_array().unwrap().len(), 2);
    assert_eq!(next_body(&mut unsent)["groupLabels"]["alertname"], "Slow");
}

#[test]
fn a_silent_receiver_holds_up_no_other() {
    service::tls::install_crypto_provider();
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let well = webhook();
    // Not joined: the silent one is asked for as long as the test program lives.
    // One after the other, they would take longer to time out than the test waits.
    let silent_count = usize::try_from(2 * testkit::DEADLINE.as_secs() / DEADLINE.as_secs()).unwrap();
    let mut urls = vec![format!("http://{}", silent.local_addr().unwrap()); silent_count];
    urls.push(well.url.clone());
    tell(urls, vec![batch(&["cart"])]);
    assert_eq!(well.next(), ["cart"]);
}

#[test]
fn an_alert_that_is_refused_for_good_costs_no_other() {
    service::tls::install_crypto_provider();
    let hook = webhook();
    let telling = tell(vec![hook.url.clone()], vec![batch(&["cart", "crash", "poison", "stock"])]);
    assert_eq!([hook.next(), hook.next()].concat(), ["cart", "stock"]);
    telling.join().unwrap();
    assert!(hook.taken.try_recv().is_err(), "each is told once");
}

#[test]
fn a_receiver_that_was_away_hears_what_it_has_missed() {
    service::tls::install_crypto_provider();
    let hook = webhook();
    hook.is_well.store(false, Ordering::Release);
    let telling = tell(vec![hook.url.clone()], vec![batch(&["cart"]), batch(&["cart", "stock"])]);
    eventually("a message has failed", || hook.response_count.load(Ordering::Acquire) > 0);
    hook.is_well.store(true, Ordering::Release);
    assert_eq!(hook.next(), ["cart", "stock"]);
    telling.join().unwrap();
}

#[test]
fn refused_alerts_expire_by_bytes_and_by_age() {
    let mut refused = RefusalLog::default();
    for alert in batch(&["a", "b", "c"]).alerts.iter().cycle().take(6) {
        refused.keep(alert, "x".repeat(refused::KEPT_BYTES_MAX / 3));
    }
    assert_eq!((refused.expire(Instant::now()), refused.count()), (1, 2));
    assert_eq!((refused.expire(Instant::now() + 2 * refused::KEPT_FOR), refused.count()), (2, 0));
}

#[test]
fn an_alert_that_failed_just_before_the_end_of_an_outage_is_not_taken_for_refused() {
    service::tls::install_crypto_provider();
    let hook = webhook();
    tell(vec![hook.url.clone()], vec![batch(&["early", "late"])]).join().unwrap();
    assert_eq!([hook.next(), hook.next()], [["late"], ["early"]]);
}

#[test]
fn a_receiver_is_left_alone_for_as_long_as_it_asks() {
    service::tls::install_crypto_provider();
    let hook = webhook();
    let begun = Instant::now();
    tell(vec![hook.url.clone()], vec![batch(&["eager"])]).join().unwrap();
    assert_eq!(hook.next(), ["eager"]);
    assert!(begun.elapsed() >= Duration::from_secs(2), "the pause without Retry-After is one second");
}

#[test]
fn a_silence_holds_for_an_alert_that_already_waits_for_its_receiver() {
    service::tls::install_crypto_provider();
    let hook = webhook();
    let silences = Arc::new(crate::silences::tests::empty());
    hook.is_well.store(false, Ordering::Release);
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let (sent, receiver) = mpsc::channel(1);
        let sender = notifier(vec![hook.url.clone()], receiver, silences.clone());
        let receivers = sender.receivers();
        let silence = async {
            sent.send(batch(&["cart", "stock"])).await.unwrap();
            eventually_async("the receiver is away", async || receivers.is_any_unreachable()).await;
            silences
                .add(&basics::TenantName::default_tenant(), crate::silences::tests::silence_for_job("cart"))
                .unwrap();
            hook.is_well.store(true, Ordering::Release);
            drop(sent);
        };
        tokio::join!(sender.run(Shutdown::new()), silence);
    });
    assert_eq!(hook.next(), ["stock"]);
}

#[test]
fn a_message_to_a_webhook_has_the_alerts_of_one_tenant() {
    let mut batch = batch(&["cart", "stock"]);
    batch.alerts[1].labels = crate::silences::tests::labels("alertname=Down outrigger_tenant=bank");
    let mut unsent = routed(Route::default());
    unsent.add(&batch, Instant::now());
    let keys = [(); 2].map(|()| next_body(&mut unsent)["groupKey"].take());
    assert_eq!(keys, ["{}:{alertname=\"Down\", outrigger_tenant=\"bank\"}", "{}:{alertname=\"Down\"}"]);
}

#[test]
fn a_tenant_with_many_alerts_delays_another_by_one_message() {
    let mut unsent = routed(Route::default());
    for (tenant, name) in [("bank", "b1"), ("bank", "b2"), ("bank", "b3"), ("shop", "s1"), ("shop", "s2")] {
        let labels = crate::silences::tests::labels(&format!("alertname={name} outrigger_tenant={tenant}"));
        unsent.alerts.insert(labels.clone(), Alert::sample(labels));
    }
    let names = [(); 6].map(|()| unsent.next_message(9, Instant::now()).unwrap()[0].labels.get("alertname").to_owned());
    assert_eq!(names, ["b1", "s1", "b2", "s2", "b3", "s1"]);
}
