use super::*;
use crate::OwnedRequest;

#[test]
fn a_command_is_found_by_its_name_in_any_case() {
    for command in Command::ALL {
        assert_eq!(Command::find(command.name().as_bytes()), Some(*command));
        assert_eq!(Command::find(command.name().to_uppercase().as_bytes()), Some(*command));
    }
    assert_eq!(Command::find(b"dping"), None);
    assert_eq!(Command::find(b""), None);
}

#[track_caller]
fn check(line: &str, want: &[usize]) {
    let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
    let command = Command::find(request.borrow().arg(0)).unwrap();
    assert_eq!(command.keys(&request.borrow()), want, "{line}");
}

#[test]
fn the_keys_of_a_request_are_known() {
    check("get a", &[1]);
    check("mset a 1 b 2", &[1, 3]);
    check("blpop a b 0", &[1, 2]);
    check("ping", &[]);
    check("zunionstore out 2 a b weights 1 2", &[1, 3, 4]);
    check("eval script 1 a b", &[3]);
    check("eval script 99 a b", &[3, 4]);
    check("sort a by x store out", &[1, 5]);
    check("xread count 1 streams a b 0 0", &[4, 5]);
    check("xreadgroup group streams streams noack streams a >", &[6]);
    check("msetex 2 a 1 b 2 ex 10", &[2, 4]);
    check("msetex 9 a 1", &[2]);
    check("blmpop 0 2 a b left", &[3, 4]);
    check("object encoding a", &[2]);
    check("memory usage a", &[2]);
    check("memory doctor", &[]);
}

#[test]
fn keys_of_one_request_lie_in_one_slot_or_in_several() {
    let slot = |line: &str| {
        let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
        Command::find(request.borrow().arg(0)).unwrap().slot(&request.borrow())
    };
    assert_eq!(slot("get foo"), Ok(Some(12182)));
    assert_eq!(slot("mset {foo}a 1 {foo}b 2"), Ok(Some(12182)));
    assert_eq!(slot("mset a 1 b 2"), Err(SeveralSlots));
    assert_eq!(slot("ping"), Ok(None));
}

#[test]
fn a_command_takes_as_many_arguments_as_its_arity_says() {
    assert!(Command::Get.takes(2) && !Command::Get.takes(1) && !Command::Get.takes(3));
    assert!(Command::Mget.takes(2) && Command::Mget.takes(9) && !Command::Mget.takes(1));
}
