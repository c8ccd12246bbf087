//! Faults of hosts and workloads in a cluster that the Helm chart monitors. The script that it runs says what is real there.

use std::process::Command;
use testkit::outrigger_process::binary_path;
use tests::environment::{is_soak, real_input_dir, repository, require_program, require_root, series_seed};

mod suite_infrastructure {
    use super::*;

    #[test]
    #[ignore = "suite infrastructure"]
    fn each_fault_of_a_cluster_is_one_incident_from_each_vocabulary_alone() {
        require_root();
        require_program("prometheus-node-exporter");
        let mut command = Command::new("/usr/bin/python3");
        command.arg("-B").arg(repository().join("tests/real-input/kubernetes/faults.py"));
        command.arg(binary_path()).arg(real_input_dir());
        command.arg(format!("--seed={}", series_seed("OUTRIGGER_INFRASTRUCTURE_SEED", 1)));
        if !is_soak() {
            command.arg("--short");
        }
        assert!(command.status().unwrap().success(), "the run has failed; its first line has the seed that repeats it");
    }
}
