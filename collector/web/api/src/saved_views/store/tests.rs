use super::*;
use proptest::prelude::*;
use service::tenant_file::{parse, read, render};
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

const DIR: &str = "/data";

fn tenant() -> TenantName {
    "shop".parse().unwrap()
}

fn name(text: &str) -> ViewName {
    ViewName::parse(text).unwrap()
}

fn view(text: &str, path: &str) -> View {
    View { name: name(text), path: ViewPath::parse(path).unwrap() }
}

fn open(disk: &FaultyDisk) -> ViewStore {
    ViewStore::open(Arc::new(disk.clone()), Path::new(DIR))
}

/// A disk with one view on it.
fn with_one() -> FaultyDisk {
    let disk = FaultyDisk::new(3);
    disk.create_dir_all(Path::new(DIR)).unwrap();
    disk.sync_dir(Path::new("/")).unwrap();
    open(&disk).save(&tenant(), view("first", "/ui/logs?q=1"), None).unwrap();
    disk
}

fn names(disk: &FaultyDisk) -> Vec<String> {
    let views = open(disk).for_tenant(&tenant()).unwrap();
    views.iter().map(|view| view.name.as_str().to_owned()).collect()
}

#[test]
fn a_view_that_was_saved_is_there_after_a_power_cut_at_any_call_and_none_is_lost() {
    let quiet = with_one();
    let begun = quiet.call_count();
    open(&quiet).save(&tenant(), view("second", "/ui/logs?q=2"), None).unwrap();
    let calls = quiet.call_count() - begun;
    assert!(calls > 6, "{calls}");
    for fault in [Fault::StopBefore, Fault::StopAfter, Fault::Eio, Fault::Enospc, Fault::TornWrite, Fault::LostSync] {
        for unsynced in [UnsyncedFate::Lost, UnsyncedFate::Kept, UnsyncedFate::ByLot] {
            for call in 0..calls {
                let disk = with_one();
                let store = open(&disk);
                disk.fail_at(disk.call_count() + call, fault);
                let saved = store.save(&tenant(), view("second", "/ui/logs?q=2"), None);
                disk.fail_no_more();
                disk.cut_power(unsynced);
                let found = names(&disk);
                let location = format!("{fault:?} at call {call}, {unsynced:?}: {saved:?}, {found:?}");
                assert!(found.contains(&"first".to_owned()), "{location}");
                assert!(saved.is_err() || found.len() == 2, "{location}");
                // What a broken write left behind is no obstacle.
                let again = open(&disk);
                carry_out(&again, found.len());
            }
        }
    }
}

#[track_caller]
fn carry_out(store: &ViewStore, before: usize) {
    store.save(&tenant(), view("third", "/ui/logs?q=3"), None).unwrap();
    assert_eq!(store.for_tenant(&tenant()).unwrap().len(), before + 1);
}

#[test]
fn every_flipped_bit_is_found_and_a_damaged_file_is_left_as_it_is() {
    let disk = with_one();
    let path = Path::new("/data/views");
    let good = disk.bytes(path);
    for byte in 0..good.len() {
        for bit in 0..8 {
            let mut bad = good.clone();
            bad[byte] ^= 1 << bit;
            let copy = disk.copy();
            copy.put(path, &bad);
            assert!(read::<View>(&copy, Path::new(DIR)).is_err(), "byte {byte} bit {bit}");
        }
    }
    disk.flip(path, 40, 1);
    let damaged = disk.bytes(path);
    let store = open(&disk);
    let error = store.save(&tenant(), view("second", "/ui/logs"), None).unwrap_err();
    assert_eq!(error.class(), ErrorClass::Corrupt);
    let message = error.into_parts().1;
    assert!(message.contains("the checksum is") && message.contains("remove it"), "{message}");
    assert_eq!(disk.bytes(path), damaged);
}

#[test]
fn a_view_leads_into_the_page_and_nowhere_else() {
    for good in [
        "/ui/logs",
        "/ui/logs?q=level%3Aerror+service%3Apayment&since=1h",
        "/ui/trace/4bf92f3577b34da6a3ce929d0e0e4736?span=00f067aa0ba902b7",
        "/ui/logs?q=%EC%84%9C%EB%B9%84%EC%8A%A4&tz=Asia/Seoul",
    ] {
        assert!(ViewPath::parse(good).is_ok(), "{good}");
    }
    for bad in [
        "",
        "/ui/",
        "/ui",
        "https://example.com/ui/logs",
        "//example.com/ui/logs",
        "/ui//example.com",
        "/ui/../api/v1/backup",
        "/ui/%2e%2e/api/v1/backup",
        "/ui/..\\x",
        "/api/v1/logs/search",
        "javascript:alert(1)",
        "/ui/logs#x",
        "/ui/logs?q=a b",
        "/ui/logs?q=\"><script>",
        "/ui/logs?q=서비스",
        "/ui/logs\n",
        " /ui/logs",
    ] {
        assert!(ViewPath::parse(bad).is_err(), "{bad:?}");
    }
    assert!(ViewPath::parse(&format!("/ui/logs?q={}", "x".repeat(VIEW_PATH_BYTES_MAX))).is_err());
}

#[test]
fn a_tenant_can_fill_its_own_list_only() {
    let store = open(&with_one());
    for number in 1..VIEWS_PER_TENANT_MAX {
        store.save(&tenant(), view(&number.to_string(), "/ui/logs"), None).unwrap();
    }
    let error = store.save(&tenant(), view("one more", "/ui/logs"), None).unwrap_err();
    assert_eq!(error.class(), ErrorClass::TooLarge);
    // A full list can still be put in order.
    store.save(&tenant(), view("renamed", "/ui/logs"), Some(&name("first"))).unwrap();
    store.save(&"other".parse().unwrap(), view("first", "/ui/logs"), None).unwrap();
}

#[test]
fn the_file_is_laid_out_as_its_document_says() {
    let bytes = b"\x01\0\0\0\x04\0shop\x05\0first\x0c\0/ui/logs?q=1";
    assert_eq!(render(&read::<View>(&with_one(), Path::new(DIR)).unwrap()), bytes);
    assert_eq!(parse::<View>(&bytes[..4]), None);
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn any_bytes_are_safe_to_read(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        let one_entry = [&[1, 0, 0, 0], &bytes[..]].concat();
        for bytes in [bytes, one_entry] {
            if let Some(views) = parse::<View>(&bytes) {
                prop_assert_eq!(parse::<View>(&render(&views)).unwrap(), views);
            }
        }
    }
}
