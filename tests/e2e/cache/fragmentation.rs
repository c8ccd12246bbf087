//! Resident memory follows the keys, whatever was stored before them.

use super::process::{CacheProcess, request};
use std::io::{BufRead, BufReader, Read, Write};

/// Keys may take 64 MiB, and the process a quarter more than its budget.
const BUDGET: &str = "memory: { budget: 128MiB }\n";
const PEAK_KIB_MAX: u64 = 160 << 10;
/// Each round writes this much, and then removes nine tenths of it.
const ROUND_BYTES: usize = 30 << 20;

/// Sends commands in pipelines. Each must be answered with one line that is no error.
fn send(cache: &CacheProcess, commands: &[String], value: &[u8]) {
    let mut stream = BufReader::new(cache.connect());
    for pipeline in commands.chunks(((1 << 20) / value.len()).min(1_000)) {
        let encode = |command: &String| {
            request(
                &command
                    .split(' ')
                    .map(|word| if word == "VALUE" { value } else { word.as_bytes() })
                    .collect::<Vec<_>>(),
            )
        };
        stream.get_mut().write_all(&pipeline.iter().map(encode).collect::<Vec<_>>().concat()).unwrap();
        for (command, reply) in pipeline.iter().zip(Read::by_ref(&mut stream).lines()) {
            assert!(!reply.as_ref().unwrap().starts_with('-'), "{command}: {reply:?}");
        }
    }
}

/// In the commands, `#` stands for a name that differs from value to value. `read` must then return a value that was not removed.
fn check(sizes: [usize; 8], [write, remove, read]: [&str; 3]) {
    let dir = tempfile::tempdir().unwrap();
    let cache = CacheProcess::start_in(dir.path(), "memory: 64MiB\n  when_full: refuse", BUDGET);
    for size in sizes {
        let named = |command: &str, number: usize| command.replace('#', &format!("{size}:{number}"));
        let numbers = 0..ROUND_BYTES / (size + size / 8 + 300);
        send(&cache, &numbers.clone().map(|number| named(write, number)).collect::<Vec<_>>(), &vec![b'x'; size]);
        let removed = numbers.filter(|number| number % 10 != 0);
        send(&cache, &removed.map(|number| named(remove, number)).collect::<Vec<_>>(), b"x");
    }
    assert!(cache.peak_kib() < PEAK_KIB_MAX, "{write}, then {remove}: {} KiB were resident", cache.peak_kib());
    assert_eq!(cache.say(&read.replace('#', &format!("{}:0", sizes[0]))).len(), sizes[0]);
    cache.stop();
}

mod suite_limits {
    use super::check;

    const SMALL: [usize; 8] = [600, 800, 1_000, 1_300, 1_800, 2_300, 3_000, 4_000];

    #[test]
    #[ignore = "suite limits"]
    fn deleted_strings_of_changing_sizes_leave_no_memory_behind() {
        check(SMALL, ["set # VALUE", "del #", "get #"]);
        check([11_000, 13_000, 16_000, 20_000, 24_000, 30_000, 40_000, 48_000], ["set # VALUE", "del #", "get #"]);
    }

    #[test]
    #[ignore = "suite limits"]
    fn values_that_are_overwritten_or_expire_leave_no_memory_behind() {
        check(SMALL, ["set # VALUE", "set # x", "get #"]);
        check(SMALL, ["set # VALUE", "pexpireat # 1", "get #"]);
    }

    #[test]
    #[ignore = "suite limits"]
    fn removed_elements_and_collections_leave_no_memory_behind() {
        check(SMALL, ["hset all # VALUE", "hdel all #", "hget all #"]);
        check(SMALL, ["rpush # VALUE", "del #", "lindex # 0"]);
        check(SMALL, ["sadd # VALUE", "del #", "srandmember #"]);
        check(SMALL, ["zadd # 1 VALUE", "del #", "zrandmember #"]);
    }
}
