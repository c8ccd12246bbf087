//! Limits of control groups, as files below a root of our own.

use super::*;
use basics::GIB;

#[track_caller]
fn check(files: &[(&str, &str)], want: Option<u64>) {
    let root = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = root.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    assert_eq!(read_memory_limit(root.path()), want, "{files:?}");
}

#[test]
fn a_group_may_have_no_limit() {
    check(&[], None);
    check(&[("proc/self/cgroup", "0::/a/b\n"), ("sys/fs/cgroup/a/memory.max", "max\n")], None);
    check(&[("proc/self/cgroup", "garbage")], None);
}

#[test]
fn a_limit_of_a_group_or_of_one_above_it_counts() {
    let group = ("proc/self/cgroup", "0::/a/b\n");
    check(&[group, ("sys/fs/cgroup/a/b/memory.max", "1073741824\n")], Some(GIB));
    check(&[group, ("sys/fs/cgroup/a/memory.max", "2147483648\n")], Some(2 * GIB));
    check(&[group, ("sys/fs/cgroup/memory.max", "536870912\n")], Some(GIB / 2));
}

#[test]
fn the_first_version_of_control_groups_counts_too() {
    let group = ("proc/self/cgroup", "7:cpu,memory:/docker/x\n3:pids:/docker/x\n");
    check(&[group, ("sys/fs/cgroup/memory/memory.limit_in_bytes", "1073741824\n")], Some(GIB));
    check(&[group, ("sys/fs/cgroup/memory/docker/x/memory.limit_in_bytes", "9223372036854771712\n")], None);
}
