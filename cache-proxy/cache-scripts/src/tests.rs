//! What a hostile script can do. `tests/real-input/cache/scripts.txt` compares well-behaved ones with Redis.

use crate::fuzz::{Recorder, run, scripts};
use crate::limits::EVALUATED_MAX;
use crate::{Pace, ScriptError, Scripts};
use basics::MemoryBudget;
use resp::{OwnedRequest, Protocol, Reply};

fn tenant() -> Scripts {
    scripts(&MemoryBudget::new(1 << 28))
}

fn say(scripts: &Scripts, script: &str) -> String {
    match run(scripts, &mut Recorder::default(), Pace::Long, script, &[]) {
        Ok(reply) => String::from_utf8_lossy(&reply).trim_end().replace("\r\n", " "),
        Err(error) => error.to_string(),
    }
}

fn manage(scripts: &Scripts, words: &[&str]) -> String {
    let request = OwnedRequest::from_arguments(["script"].iter().chain(words).map(|word| word.as_bytes()));
    let mut out = Vec::new();
    match scripts.manage(&request.borrow(), Pace::Long, &mut Reply::new(&mut out, Protocol::Two)) {
        Ok(()) => String::from_utf8_lossy(&out).split_whitespace().last().unwrap().to_owned(),
        Err(error) => error.to_string(),
    }
}

/// Each script writes first. It must leave the event loop, be stopped for this reason, and commit nothing.
#[track_caller]
fn check_stopped(reason: &str, bodies: &[&str]) {
    let scripts = tenant();
    for body in bodies {
        let script = format!("redis.call('set', 'a', 1) {body}");
        let mut host = Recorder::default();
        assert_eq!(run(&scripts, &mut host, Pace::Short, &script, &[]), Err(ScriptError::Long), "{body}");
        let stopped = run(&scripts, &mut host, Pace::Long, &script, &[]).map(String::from_utf8);
        assert!(stopped.as_ref().is_err_and(|error| error.to_string().contains(reason)), "{body}: {stopped:?}");
        assert_eq!((host.committed, say(&scripts, "return 1").as_str()), (0, ":1"), "{body}");
    }
}

#[test]
fn no_script_outlasts_its_time() {
    check_stopped(
        "cache.scripts.timeout",
        &[
            "while true do end",
            "while true do pcall(function() while true do end end) end",
            "pcall(function() while true do end end) return 1",
            "while true do redis.pcall('ping') end",
            "local function spin() while true do end end while true do xpcall(spin, spin) end",
            "xpcall(error, function() while true do end end)",
            "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
            "local create, resume = coroutine.create, coroutine.resume
             local function fork(depth) if depth < 60 then resume(create(fork), depth + 1) resume(create(fork), depth + 1) end end fork(0)",
            "string.find(string.rep('a', 60), string.rep('a*', 30) .. 'b')",
            "string.gsub(string.rep('a', 60), string.rep('a-', 30) .. 'b', '')",
            "for _ in string.rep('(', 60000):gmatch('%b()') do end",
            "string.rep('a', 2e6):find(string.rep('a', 1e6) .. 'b', 1, true)",
            "local t = {} for i = 1, 2e5 do t[i] = -i end table.sort(t)",
            "load(function() return ' ' end)",
        ],
    );
}

#[test]
fn a_script_with_long_strings_looks_at_the_clock_more_often() {
    // Each read advances the clock by ten microseconds, so `os.clock` counts the looks.
    let checks = |bytes: usize, run: &str| {
        let script = format!(
            "local a = ('x'):rep({bytes})
             local b, begun = a .. 'y', os.clock()
             local function compare() for i = 1, 200 do local _ = b < 'x' end end
             {run}
             return (os.clock() - begun) * 1e5"
        );
        say(&tenant(), &script)[1..].parse::<u32>().unwrap()
    };
    for run in ["compare()", "coroutine.wrap(compare)()"] {
        assert!(
            checks(10, run) < 15 && checks(3_000_000, run) > 60,
            "{} and {}",
            checks(10, run),
            checks(3_000_000, run)
        );
    }
}

#[test]
fn a_source_that_could_take_seconds_to_compile_is_refused() {
    let scripts = tenant();
    let source = format!("return {}1", "a or ".repeat(30_000));
    assert!(say(&scripts, &source).starts_with("LIMIT a script may have at most"));
    assert!(say(&scripts, "return select(2, loadstring(string.rep(' ', 150000)))").contains("at most"));
}

#[test]
fn no_script_exceeds_its_memory() {
    check_stopped(
        "cache.scripts.memory",
        &[
            "local s = 'x' while true do s = s .. s end",
            "pcall(function() local s = 'x' while true do s = s .. s end end) return 1",
            "xpcall(function() local s = 'x' while true do s = s .. s end end, type) return 1",
            "coroutine.resume(coroutine.create(function() local s = 'x' while true do s = s .. s end end)) return 1",
            "pcall(string.rep, 'x', 2^40)",
            "local s = string.rep('x', 1e5) s:gsub('x', s)",
            "local s, t = string.rep('x', 1e5), {} for i = 1, 1000 do t[i] = s end return t",
            "local s, t = string.rep('x', 1e5), {} for i = 1, 1000 do t[i] = s end redis.pcall('del', unpack(t))",
            "local s, t = string.rep('x', 1e5), {} for i = 1, 1000 do t[i] = s end pcall(cjson.encode, t)",
            "local t = {string.rep('x', 1e5)} for i = 2, 9 do t[i] = t end pcall(cmsgpack.pack, t)",
            "local t = {string.rep('x', 1e5)} t[2], t[3] = t, t return t",
        ],
    );
}

#[test]
fn a_script_leaves_nothing_behind_for_the_next() {
    let scripts = tenant();
    // It visits all that a script can reach, and tries every way to mark it.
    let visit = |action: &str| {
        let script = format!(
            "local seen, marks = {{}}, 0
             local function visit(t)
                 if type(t) ~= 'table' or seen[t] then return end
                 seen[t] = true
                 for key, value in pairs(t) do visit(value) end
                 visit(getmetatable(t))
                 visit(select(2, pairs(t)))
                 {action}
             end
             visit(_G) visit(getmetatable('')) return marks"
        );
        say(&scripts, &script)
    };
    let mark = "pcall(function() t.mark = 1 end) pcall(rawset, t, 'mark', 1) pcall(table.insert, t, 1)
                pcall(setmetatable, t, {mark = 1})";
    assert_eq!(visit(mark), ":0");
    assert_eq!(visit("if rawget(t, 'mark') or rawget(t, 1) then marks = marks + 1 end"), ":0");
    let draw = "local drawn = math.random(1e9) math.randomseed(1) return drawn";
    assert_ne!([(); 2].map(|()| say(&scripts, draw))[1], say(&scripts, draw));
    say(&scripts, "cjson.encode_number_precision(1) redis.setresp(3)");
    assert_eq!(say(&scripts, "return {cjson.encode(0.25), false}"), "*2 $4 0.25 $-1");
    for name in ["io", "debug", "require", "dofile", "print", "newproxy", "getfenv", "setfenv", "package", "module"] {
        assert!(say(&scripts, &format!("return {name}")).contains("nonexistent global variable"), "{name}");
    }
    assert_eq!(say(&scripts, "return loadstring(string.dump(function() return 1 end))"), "$-1");
    assert!(say(&scripts, "\x1bLua").contains("Error compiling script"));
}

#[test]
fn a_script_that_outgrows_its_first_allowance_writes_once() {
    let scripts = tenant();
    let mut host = Recorder::default();
    let script = "redis.call('incr', 'a') return select(2, pcall(string.rep, 'x', 5e6)):len()";
    assert_eq!(run(&scripts, &mut host, Pace::Long, script, &[]).unwrap(), b":5000000\r\n");
    assert_eq!(host.committed, 1);
}

#[test]
fn a_stack_that_outgrows_the_first_allowance_is_no_error_of_the_script() {
    for count in (1_000..8_000).step_by(500) {
        let script =
            format!("local t = {{}} for i = 1, {count} do t[i] = 'k' .. i end return redis.call('del', unpack(t))");
        assert_eq!(say(&tenant(), &script), "+OK", "{count}");
    }
    let script = "local s = ('x'):rep(7900) local kept = s:rep(ARGV[1]) return select('#', s:byte(1, -1))";
    for kept in 0..16 {
        let reply = run(&tenant(), &mut Recorder::default(), Pace::Long, script, &[kept.to_string().as_bytes()]);
        assert_eq!(String::from_utf8(reply.unwrap()).unwrap(), ":7900\r\n", "{kept}");
    }
}

#[test]
fn a_script_gets_no_memory_that_the_budget_lacks_and_returns_what_it_took() {
    let budget = MemoryBudget::new(12 << 20);
    let scripts = scripts(&budget);
    assert!(say(&scripts, "return #string.rep('x', 5e6)").contains("memory.budget"));
    assert_eq!(say(&scripts, "return #string.rep('x', 1.9e6) + #string.rep('y', 1e6)"), ":2900000");
    assert!(budget.used_bytes() < 1 << 20, "{}", budget.used_bytes());
}

#[test]
fn evaluated_scripts_are_evicted_and_loaded_ones_stay() {
    let scripts = scripts(&MemoryBudget::new(8 << 20));
    let loaded = manage(&scripts, &["load", "return 'loaded'"]);
    for number in 0..EVALUATED_MAX * 2 {
        drop(say(&scripts, &format!("return {number}")));
    }
    assert_eq!(scripts.count(), EVALUATED_MAX + 1);
    let large = |number: usize| format!("return '{}', {number}", "x".repeat(50_000));
    let refused = (0..100).map(|number| manage(&scripts, &["load", &large(number)])).find(|reply| reply.len() > 40);
    assert_eq!(refused, Some(ScriptError::StoreFull.to_string()));
    assert_eq!([manage(&scripts, &["exists", &loaded]), say(&scripts, &large(100))[..6].to_owned()], [":1", "$50000"]);
    assert_eq!([manage(&scripts, &["flush"]), manage(&scripts, &["exists", &loaded])], ["+OK", ":0"]);
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn what_would_overflow_a_stack_or_a_counter_is_an_ordinary_error() {
        std::thread::Builder::new()
            .stack_size(testkit::WORKER_STACK_BYTES)
            .spawn(check_overflows)
            .unwrap()
            .join()
            .unwrap();
    }

    fn check_overflows() {
        // Time passes with each look at the clock, and a script with a deep stack has much memory and looks often.
        let timeout = std::time::Duration::from_secs(5);
        let settings = crate::ScriptSettings { timeout, busy_after: timeout, bytes_max: 16 << 20 };
        let clock = std::sync::Arc::new(crate::fuzz::TickingClock::default());
        let scripts = Scripts::new(settings, &MemoryBudget::new(1 << 28), clock, 7);
        let deep = "local t = {} for i = 1, 999 do t = {a = t} end local json = cjson.encode(t)";
        let nested =
            "local function f(n) if n == 0 then cjson.encode(t) cjson.decode(json) cmsgpack.unpack(('\\145'):rep(1001)) end
                      assert(pcall(f, n - 1)) end f(190)";
        for (script, wanted) in [
            (format!("{deep} {nested}").as_str(), "too many nested"),
            ("local function f() return ('x'):gsub('x', f) end f()", "stack overflow"),
            ("local function f() return coroutine.wrap(f)() end f()", "stack overflow"),
            ("local t = setmetatable({}, {__index = function(t, k) return t[k] + 1 end}) return t.x", "stack overflow"),
            ("return loadstring(('('):rep(1000)) or 'refused'", "refused"),
            ("return ('a'):rep(9000):find(('a?'):rep(9000))", "pattern too complex"),
            ("return unpack({}, -2^31, 2^31 - 1)", "too many results"),
            ("return unpack({}, 0, 2^32 - 2^31 - 1)", "too many results"),
            ("table.insert({}, -2^31, 1)", "position out of bounds"),
            ("return #string.rep('', 2^50)", ":0"),
            ("return cmsgpack.unpack(('\\1'):rep(9000))", "too many return values"),
            ("return cmsgpack.unpack(('\\160'):rep(7999))", "out of Lua stack"),
            ("local t = {} for i = 1, 7997 do t[i] = 'k' end return redis.call('del', unpack(t))", "out of Lua stack"),
            ("local t = {} t[1] = t return t", "*1 -ERR reached lua stack limit"),
            ("return bit.tohex(1, -2^31)", "00000001"),
        ] {
            let reply = say(&scripts, script);
            assert!(reply.contains(wanted), "{script}: {reply:.300}");
        }
    }
}
