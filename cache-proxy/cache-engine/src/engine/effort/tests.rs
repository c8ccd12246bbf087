use super::*;
use crate::SharedMemory;
use crate::settings::EngineSettings;
use basics::MemoryBudget;
use resp::{OwnedRequest, Protocol, Reply};

const CALLER: Caller = Caller { client: 1, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: false };

fn with(engine: &mut Engine, line: &str) -> (Command, OwnedRequest) {
    let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
    let command = Command::find(request.borrow().arg(0)).unwrap();
    engine.run(&CALLER, command, &request.borrow(), &mut Reply::new(&mut Vec::new(), Protocol::Two));
    (command, request)
}

fn filled() -> Engine {
    let memory = SharedMemory::new(MemoryBudget::new(1 << 40), 1 << 30, true);
    let mut engine = Engine::new(&EngineSettings { memory, namespaces: Vec::new(), seed: 7 });
    let names: Vec<String> = (0..20_000).map(|number| number.to_string()).collect();
    for line in ["rpush list", "sadd set"] {
        with(&mut engine, &format!("{line} {}", names.join(" ")));
    }
    let pairs: Vec<String> = names.iter().map(|name| format!("{name} {name}")).collect();
    with(&mut engine, &format!("hset hash {}", pairs.join(" ")));
    with(&mut engine, &format!("zadd sorted {}", pairs.join(" ")));
    with(&mut engine, &format!("set text {}", "x".repeat(10 << 20)));
    with(&mut engine, &format!("hset hash large {}", "x".repeat(10 << 20)));
    engine
}

#[test]
fn what_goes_through_much_data_is_long_and_the_rest_is_not() {
    let engine = filled();
    let is_long = |line: &str| {
        let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
        let command = Command::find(request.borrow().arg(0)).unwrap();
        engine.effort(&CALLER, command, &request.borrow()) > LONG_EFFORT
    };
    let long = "get text|mget a text|getrange text 0 -1|lrange list 0 -1|smembers set|hgetall hash|hget hash large|sort list|\
                sunion set none|zrange sorted 0 -1|zrangebyscore sorted -inf +inf|zunionstore out 1 sorted|lrem list 0 a|\
                lpos list a count 0|dump set|copy list other|srandmember set 20000|srandmember none -20000|getdel text|\
                setrange new 500000000 x|lpop list 20000|spop set 15000";
    for line in long.split('|') {
        assert!(is_long(line), "{line}");
    }
    let short = "get a|set text 1|set a 1 ex 10|del text set list|lrange list 0 99|lrange list -100 -1|lpop list|rpush list a|\
                 hget hash 7|hset hash 7 8|sadd set a|sismember set 7|zadd sorted 1 a|zscore sorted 7|zrange sorted 0 9|\
                 zrangebyscore sorted -inf +inf limit 0 10|zrank sorted 7|llen list|exists text|expire text 10|strlen text|\
                 spop set|srandmember set|type text|scan 0|hscan hash 0|incr a|lindex list 7|ltrim none 0 1|rename list other";
    for line in short.split('|') {
        assert!(!is_long(line), "{line}");
    }
}

#[test]
fn while_all_values_are_small_only_what_may_see_many_of_them_is_weighed() {
    let memory = SharedMemory::new(MemoryBudget::new(1 << 40), 1 << 30, true);
    let mut engine = Engine::new(&EngineSettings { memory, namespaces: Vec::new(), seed: 7 });
    for number in 0..LONG_EFFORT {
        drop(with(&mut engine, &format!("set {number} 1")));
    }
    assert!(!engine.may_be_long(&CALLER, Command::Get, 2) && !engine.may_be_long(&CALLER, Command::Sadd, 3));
    for line in ["keys *", "flushall", "scan 0 count 20000"] {
        let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
        let command = Command::find(request.borrow().arg(0)).unwrap();
        assert!(engine.effort(&CALLER, command, &request.borrow()) >= LONG_EFFORT, "{line}");
    }
}
