use super::*;
use basics::MemoryBudget;
use cache_engine::{Caller, SharedMemory};
use resp::{Command, OwnedRequest, Protocol, Reply};
use service::SystemClock;
use std::future::Future;
use std::pin::pin;
use std::task::{Context, Waker};

fn tenants() -> Tenants {
    let budget = MemoryBudget::new(1 << 30);
    Tenants::new(SharedState {
        settings: EngineSettings { memory: SharedMemory::new(budget, 1 << 29, true), namespaces: Vec::new(), seed: 7 },
        scripts: crate::config::ScriptsConfig::default().settings(),
        clients: Arc::default(),
        clock: Arc::new(SystemClock::new()),
        durable: None,
        threads: BackgroundThreads::new("test"),
        freed: FreedBytes::default(),
    })
}

fn named(tenants: &Tenants, name: &str) -> Arc<Tenant> {
    tenants.get(&name.parse().unwrap())
}

#[test]
fn a_tenant_waits_for_no_other_one() {
    let tenants = tenants();
    let busy = named(&tenants, "busy");
    let other = named(&tenants, "other");
    let _turn = busy.try_turn().unwrap();
    assert!(other.try_turn().is_some());
    assert_eq!(tenants.counters().keys, 0, "figures of a busy one are those of before");
}

#[test]
fn a_task_that_waits_for_a_turn_blocks_no_thread_and_is_woken() {
    let tenants = tenants();
    let tenant = named(&tenants, "shop");
    let turn = tenant.try_turn().unwrap();
    let mut waiting = pin!(tenant.turn());
    let mut context = Context::from_waker(Waker::noop());
    assert!(waiting.as_mut().poll(&mut context).is_pending());
    drop(turn);
    assert!(waiting.as_mut().poll(&mut context).is_ready());
}

#[test]
fn a_connection_that_ended_while_the_engine_was_busy_is_forgotten_at_the_next_turn() {
    let tenants = tenants();
    let tenant = named(&tenants, "shop");
    let caller = Caller { client: 7, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: true };
    let mut turn = tenant.try_turn().unwrap();
    let request = OwnedRequest::from_arguments([b"subscribe".as_slice(), b"news"]);
    turn.engine.run(&caller, Command::Subscribe, &request.borrow(), &mut Reply::new(&mut Vec::new(), Protocol::Two));
    tenant.note_left(7);
    assert_eq!(turn.engine.subscriptions(7).plain, 1);
    drop(turn);
    assert_eq!(tenant.try_turn().unwrap().engine.subscriptions(7).plain, 0);
}

#[test]
fn a_caller_that_names_tenants_without_end_leaves_nothing_behind() {
    let tenants = tenants();
    let kept = named(&tenants, "kept");
    for number in 0..IDLE_TENANTS_MAX * 3 {
        named(&tenants, &format!("t{number}"));
    }
    assert!(tenants.all().len() <= IDLE_TENANTS_MAX);
    assert!(Arc::ptr_eq(&kept, &named(&tenants, "kept")));
}

#[test]
fn a_connection_that_leaves_much_behind_is_forgotten_by_another_thread_before_the_next_turn() {
    let tenants = tenants();
    let tenant = named(&tenants, "shop");
    let caller = Caller { client: 7, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: true };
    let names: Vec<String> = (0..5_000).map(|number| number.to_string()).collect();
    let request = OwnedRequest::from_arguments(names.iter().map(String::as_bytes));
    tenant.try_turn().unwrap().engine.watch(&caller, &request.borrow()).unwrap();
    tenant.note_left(7);
    assert!(tenant.try_turn().is_none());
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    assert_eq!(runtime.block_on(tenant.turn()).engine.forget_effort(7), 0);
}
