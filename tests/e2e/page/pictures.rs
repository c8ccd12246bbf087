//! The pictures of the README, taken of the demo with a fixed seed. `cargo xtask pictures` keeps them; else they are only made.

use super::{KEPT_PICTURES, demo, run_browser};
use crate::endings::stopped_cleanly;
use std::fs;
use std::path::PathBuf;
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

mod suite_browser {
    use super::*;

    #[test]
    #[ignore = "suite browser"]
    fn the_pictures_of_the_readme_are_made_of_the_demo() {
        let dir = tempfile::tempdir().unwrap();
        let folder = std::env::var_os(KEPT_PICTURES).map_or_else(|| dir.path().join("pictures"), PathBuf::from);
        fs::create_dir_all(&folder).unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        demo(&process, &[]);
        run_browser(&process, "pictures", &[("PICTURES", &folder.display().to_string())]);
        let pages: String = crate::readme::documentation()
            .into_iter()
            .map(|page| fs::read_to_string(tests::environment::repository().join(page)).unwrap())
            .collect();
        for file in fs::read_dir(&folder).unwrap() {
            let link = format!("pictures/{})", file.unwrap().file_name().into_string().unwrap());
            assert!(pages.contains(&link), "no page shows {link}");
        }
        stopped_cleanly(process);
    }
}
