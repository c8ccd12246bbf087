use super::*;
use crate::file::tests::{CHECKOUT, checkout};
use crate::limits::PANELS_MAX;
use testkit::faulty_disk::FaultyDisk;

const DIR: &str = "/data";

fn disk() -> FaultyDisk {
    let disk = FaultyDisk::new(3);
    disk.create_dir_all(Path::new(DIR)).unwrap();
    disk
}

fn open(disk: &FaultyDisk) -> DashboardStore {
    DashboardStore::open(Arc::new(disk.clone()), Path::new(DIR))
}

fn author(tenant: &str) -> Author {
    Author { tenant: tenant.parse().unwrap(), name: "mina".to_owned(), time_ms: 1_800_000_000_000 }
}

fn pin(store: &DashboardStore, name: &str, title: &str) -> Result<ShownDashboard, ApiError> {
    let panel = Panel { title: title.to_owned(), ..checkout().panels.remove(1) };
    store.pin(&author("shop"), &Dashboard::new(name), PinTarget::Any, &panel)
}

fn titles(shown: &ShownDashboard) -> Vec<&str> {
    shown.dashboard.panels.iter().map(|panel| panel.title.as_str()).collect()
}

fn code<T: std::fmt::Debug>(result: Result<T, ApiError>) -> String {
    result.unwrap_err().into_body().error.code.into_owned()
}

#[test]
fn pinned_panels_are_ordered_renamed_and_removed_and_survive_a_restart_for_their_tenant_only() {
    let disk = disk();
    let store = open(&disk);
    let shop = author("shop");
    for title in ["a", "b", "c"] {
        pin(&store, "Ours", title).unwrap();
    }
    let changes = [
        DashboardChange::MovePanel { panel: 0, to: 2 },
        DashboardChange::EditPanel { panel: 1, title: Some("C".to_owned()), width: Some(12), height: None },
        DashboardChange::RemovePanel { panel: 0 },
        DashboardChange::Settings { name: Some("Team".to_owned()), since: Some("6h".to_owned()), environment: None },
    ];
    for change in &changes {
        let revision = store.find(&shop.tenant, "Ours").unwrap().revision;
        store.change(&shop, "Ours", &revision, change).unwrap();
    }
    let store = open(&disk);
    let shown = store.find(&shop.tenant, "Team").unwrap();
    assert_eq!(titles(&shown), ["C", "a"]);
    assert_eq!((shown.dashboard.since.as_str(), shown.dashboard.panels[0].width), ("6h", 12));
    assert_eq!(code(store.find(&shop.tenant, "Ours")), "not_found");
    assert_eq!(code(store.find(&author("bank").tenant, "Team")), "not_found");
    assert_eq!(DashboardStore::check(&disk, Path::new(DIR)).1.unwrap(), 1);
}

#[test]
fn a_change_to_an_outdated_copy_or_an_invalid_change_alters_nothing() {
    let store = open(&disk());
    let shop = author("shop");
    let outdated = pin(&store, "Ours", "a").unwrap().revision;
    let current = pin(&store, "Ours", "b").unwrap().revision;
    pin(&store, "Theirs", "a").unwrap();
    assert_eq!(code(store.change(&shop, "Ours", &outdated, &DashboardChange::RemovePanel { panel: 0 })), "conflict");
    assert_eq!(code(store.delete(&shop.tenant, "Ours", Some(&outdated))), "conflict");
    let rename = |name: String| DashboardChange::Settings { name: Some(name), since: None, environment: None };
    let invalid = [
        DashboardChange::MovePanel { panel: 0, to: 2 },
        DashboardChange::RemovePanel { panel: 2 },
        DashboardChange::EditPanel { panel: 0, title: None, width: Some(13), height: None },
        rename("Theirs".to_owned()),
        rename("x".repeat(70_000)),
    ];
    for change in &invalid {
        assert_eq!(code(store.change(&shop, "Ours", &current, change)), "invalid");
    }
    assert_eq!(store.find(&shop.tenant, "Ours").unwrap().revision, current);
}

#[test]
fn a_panel_is_pinned_only_to_the_kind_of_dashboard_that_was_meant() {
    let store = open(&disk());
    let panel = checkout().panels.remove(1);
    let pin_to = |target| store.pin(&author("shop"), &Dashboard::new("Ours"), target, &panel);
    assert_eq!(code(pin_to(PinTarget::Existing)), "not_found");
    pin_to(PinTarget::New).unwrap();
    assert!(pin_to(PinTarget::New).unwrap_err().into_parts().1.contains("already exists"));
    assert_eq!(pin_to(PinTarget::Existing).unwrap().dashboard.panels.len(), 2);
}

#[test]
fn a_file_replaces_its_earlier_version_but_no_edits() {
    let store = open(&disk());
    let shop = author("shop");
    let apply =
        |since: &str, overwrite| store.apply(&shop, &Dashboard { since: since.to_owned(), ..checkout() }, &overwrite);
    assert_eq!(apply("1h", Overwrite::IfUnedited).unwrap(), ApplyOutcome::Created);
    assert_eq!(apply("1h", Overwrite::IfUnedited).unwrap(), ApplyOutcome::Unchanged);
    assert_eq!(apply("2h", Overwrite::IfUnedited).unwrap(), ApplyOutcome::Replaced);
    let revision = pin(&store, "결제", "edit").unwrap().revision;
    assert_eq!(code(apply("3h", Overwrite::IfUnedited)), "conflict");
    assert_eq!(apply("3h", Overwrite::IfRevision(revision.clone())).unwrap(), ApplyOutcome::Replaced);
    assert_eq!(code(apply("4h", Overwrite::IfRevision(revision))), "conflict");
    pin(&store, "결제", "edit").unwrap();
    assert_eq!(apply("4h", Overwrite::Always).unwrap(), ApplyOutcome::Replaced);
}

#[test]
fn a_provisioned_dashboard_is_read_only_and_its_copy_is_not() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("checkout.yaml"), CHECKOUT).unwrap();
    let store = open(&disk());
    let shop = author("shop");
    pin(&store, "결제", "hidden").unwrap();
    let mut folder = DashboardFolder::new(dir.path().to_owned(), shop.tenant.clone());
    folder.reload(service::reload::Settling::NONE);
    store.provision(&folder);
    assert_eq!(
        store.list(&shop.tenant).problems,
        ["checkout.yaml hides the saved dashboard \"결제\"; change the name in that file"]
    );
    assert!(store.list(&author("bank").tenant).dashboards.is_empty());

    let revision = store.find(&shop.tenant, "결제").unwrap().revision;
    assert_eq!(code(pin(&store, "결제", "a")), "invalid");
    assert_eq!(code(store.change(&shop, "결제", &revision, &DashboardChange::RemovePanel { panel: 0 })), "invalid");
    assert_eq!(code(store.apply(&shop, &checkout(), &Overwrite::Always)), "invalid");
    assert_eq!(code(store.delete(&shop.tenant, "결제", None)), "invalid");
    store.copy(&shop, "결제", "Mine").unwrap();
    assert_eq!(titles(&pin(&store, "Mine", "a").unwrap()), ["Heap", "Errors", "Slowest", "a"]);
}

#[test]
fn panels_and_dashboards_are_limited() {
    let store = open(&disk());
    for _ in 0..PANELS_MAX {
        pin(&store, "0", "a").unwrap();
    }
    assert_eq!(code(pin(&store, "0", "a")), "invalid");
    let shop = author("shop");
    let numbered = |number: usize| SavedDashboard::new(Dashboard::new(&number.to_string()), &shop);
    let filled = store.saved.change(&shop.tenant, |all| {
        all.extend((1..DASHBOARDS_PER_TENANT_MAX).map(numbered));
        Ok(())
    });
    filled.unwrap();
    assert_eq!(pin(&store, "more", "a").unwrap_err().class(), ErrorClass::TooLarge);
    pin(&store, "1", "b").unwrap();
}

#[test]
fn the_sample_of_the_first_format_is_read() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/formats/dashboards-1");
    let store = DashboardStore::open(Arc::new(basics::OsDisk), &dir);
    assert_eq!(store.find(&TenantName::default_tenant(), "결제").unwrap().dashboard, checkout());
}
