//! Fields that expire, and commands that replace scripts, where the clock matters.

use super::*;

#[test]
fn an_expired_field_is_in_no_reply_and_the_last_one_takes_its_key_along() {
    check(
        "hsetex h px 100 fields 2 a 1 b 2 => :1
         hincrby h a 1 => :2
         hset h b 3 => :0
         hpttl h fields 3 a b c => *3 :100 :-1 :-2
         copy h g => :1
         pass 99
         httl h fields 1 a => *1 :1
         pass 1
         hlen h => :1
         hgetall g => *2 $1 b $1 3
         del g => :1
         hgetex h px 5 fields 1 b => *1 $1 3
         pass 5
         keys * => *0
         set h text nx => +OK",
    );
}

#[test]
fn expired_fields_are_swept_in_short_steps_and_their_memory_is_freed() {
    let mut table = Table::new(1 << 30);
    for field in 0..5_000 {
        drop(table.say(1, &format!("hsetex h px 10 fields 1 {field} value")));
    }
    table.say(1, "rename h renamed");
    assert!(table.effort("hlen renamed") < LONG_EFFORT);
    table.pass(10);
    assert!(table.effort("hlen renamed") > LONG_EFFORT);
    assert_eq!(std::iter::repeat_with(|| table.engine.sweep()).take_while(|is_more| *is_more).count(), 5);
    assert_eq!((table.engine.key_count(), table.engine.counts().bytes), (0, 0));
}

#[test]
fn a_hash_without_expiry_times_pays_nothing_for_them() {
    let mut table = Table::new(1 << 30);
    table.say(1, "hset h a 1");
    let plain = table.engine.counts().bytes;
    table.say(1, "hexpire h 10 fields 1 a");
    assert!(table.engine.counts().bytes > plain);
    table.say(1, "hpersist h fields 1 a");
    assert_eq!(table.engine.counts().bytes, plain);
}

#[test]
fn only_the_owner_of_a_lock_extends_or_releases_it() {
    check(
        "set lock ann nx px 100 => +OK
         set lock ann ifeq ann px 200 => +OK
         pass 200
         set lock bob nx px 100 => +OK
         set lock ann ifeq ann px 200 => $-1
         delex lock ifeq ann => :0
         delifeq lock ann => :0
         delex lock ifeq bob => :1",
    );
}

#[test]
fn a_bounded_counter_limits_a_rate_for_its_window() {
    check(
        "increx n ubound 2 px 100 enx => *2 :1 :1
         pass 60
         increx n ubound 2 px 100 enx => *2 :2 :1
         increx n ubound 2 px 100 enx => *2 :2 :0
         pass 40
         increx n ubound 2 px 100 enx => *2 :1 :1",
    );
}
