use super::{Pair, Speed, on_quiet_disk};

#[test]
fn rounds_on_a_busy_disk_do_not_count() {
    let speed = |per_second| Speed { per_second, cpu_us: 5.0 };
    let rounds = [135_711.0, 9_092.0, 120_000.0].map(|bare| Pair { bare: speed(bare), engine: speed(80_000.0) });
    let kept: Vec<f64> = on_quiet_disk(rounds.into()).iter().map(|pair| pair.bare.per_second).collect();
    assert_eq!(kept, [135_711.0, 120_000.0]);
}
