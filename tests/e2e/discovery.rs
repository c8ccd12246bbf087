//! Discovered targets equal those of a real Prometheus, on a real API server, a DNS server and a proxy. They follow changes, outlast
//! outages, and are divided among collectors. No kubelet runs: the script writes the statuses of pods and nodes.

mod suite_discovery {
    use std::process::Command;
    use testkit::outrigger_process::binary_path;
    use tests::environment::{real_input_dir, repository, require_program, require_root, rounds, series_seed};

    /// The script takes the role and some jobs from this page.
    const GUIDE: &str = "docs/reference/service-discovery.md";

    #[test]
    #[ignore = "suite discovery"]
    fn targets_and_labels_equal_those_of_prometheus() {
        require_root();
        for program in ["dnsmasq", "tinyproxy", "ip"] {
            require_program(program);
        }
        let is_installed = real_input_dir().join("discovery/prepared").is_file();
        assert!(is_installed, "Prometheus 3 is not installed; run `cargo xtask test discovery`");
        assert!(repository().join(GUIDE).is_file());
        let mut command = Command::new("unshare");
        command.args(["--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]);
        command.arg(repository().join("tests/real-input/discovery/").join("compare.py"));
        command.arg(real_input_dir()).arg(binary_path());
        command.args([series_seed("OUTRIGGER_DISCOVERY_SEED", 1).to_string(), rounds(1, 20).to_string()]);
        let output = command.env("PYTHONDONTWRITEBYTECODE", "1").output().unwrap();
        println!("{}", String::from_utf8_lossy(&output.stdout));
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
}
