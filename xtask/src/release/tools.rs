//! Installs the pinned tools and inputs on first use: Rust by rustup, everything else below target/.
//!
//! A folder counts as installed when its file `prepared` names the current pins, so a changed pin or an interrupted
//! installation starts over.

use std::path::{Path, PathBuf};

use super::architecture::Architecture;
use super::pins::{Pin, Pins};
use crate::failure::Failure;
use crate::{files, stage};

/// Mirrors of Debian, separated by spaces, to use instead of those that apt is set up with.
const MIRRORS_VARIABLE: &str = "OUTRIGGER_DEBIAN_MIRRORS";
/// For a machine whose apt knows no mirror of Debian.
const PUBLIC_MIRRORS: &str = "https://deb.debian.org/debian https://deb.debian.org/debian-security";

/// Access to all tools.
pub(super) struct Tools {
    pub(super) pins: Pins,
    pub(super) folder: PathBuf,
}

impl Tools {
    pub(super) fn new() -> Result<Tools, Failure> {
        Ok(Tools { pins: Pins::read()?, folder: super::work_folder("tools") })
    }

    /// Returns the folder of the pinned toolchain, which can then build for the architecture.
    pub(super) fn rust(&self, architecture: &Architecture) -> Result<PathBuf, Failure> {
        let pin = self.pins.get("rustup", "rust")?;
        let target = architecture.rust_target();
        let rustup = |arguments: &[&str]| stage::program("rustup", arguments);
        let installed = files::output(&mut rustup(&["target", "list", "--installed", "--toolchain", pin.value]));
        if !installed.is_ok_and(|targets| targets.lines().any(|line| line == target)) {
            let mut install = rustup(&["toolchain", "install", pin.value, "--no-self-update", "--profile", "minimal"]);
            stage::run(install.args(["--target", &target])).map_err(|cause| pin.unavailable(&cause))?;
        }
        Ok(PathBuf::from(files::output(&mut rustup(&["run", pin.value, "rustc", "--print", "sysroot"]))?.trim()))
    }

    /// Returns a folder with `bin/cargo-zigbuild` and `ziglang/zig`.
    pub(super) fn zig(&self) -> Result<PathBuf, Failure> {
        let pins = [self.pins.get("pypi", "ziglang")?, self.pins.get("pypi", "cargo-zigbuild")?];
        let folder = self.folder.join("zig");
        install_once(&folder, &pins, &|| {
            let venv = folder.join("venv");
            stage::run(stage::program("python3", &["-m", "venv"]).arg(&venv))?;
            for pin in &pins {
                let hashes: Vec<String> = pin.checksums.iter().map(|sum| format!("--hash=sha256:{sum}")).collect();
                let list = folder.join("requirements.txt");
                files::write(&list, &format!("{}=={} {}\n", pin.name, pin.value, hashes.join(" ")))?;
                let mut pip = files::program(&venv.join("bin/pip"));
                pip.args(["install", "--quiet", "--disable-pip-version-check", "--no-deps", "--only-binary=:all:"]);
                pip.args(["--upgrade", "--require-hashes", "--requirement"]).arg(list).arg("--target").arg(&folder);
                stage::run(&mut pip).map_err(|cause| pin.unavailable(&cause))?;
            }
            Ok(())
        })
    }

    /// Returns the folder with `helm` and `actionlint`.
    pub(super) fn checkers(&self) -> Result<PathBuf, Failure> {
        Ok(self.conda(&checkers_folder(), &["kubernetes-helm", "actionlint"])?.join("bin"))
    }

    /// Returns the folder with `mdbook` and `lychee`.
    pub(super) fn book(&self) -> Result<PathBuf, Failure> {
        Ok(self.conda(&stage::real_input_folder().join("book"), &["mdbook", "lychee"])?.join("bin"))
    }

    /// Returns the folder with `biome`, `mypy`, `ruff` and `shellcheck`.
    pub(super) fn linters(&self) -> Result<PathBuf, Failure> {
        Ok(self.conda(&stage::real_input_folder().join("lint"), &["mypy", "ruff", "biome", "shellcheck"])?.join("bin"))
    }

    /// Returns the program cargo-deny.
    pub(super) fn deny(&self) -> Result<PathBuf, Failure> {
        Ok(self.conda(&stage::real_input_folder().join("deny"), &["cargo-deny"])?.join("bin/cargo-deny"))
    }

    /// Returns the program cargo-nextest.
    pub(super) fn nextest(&self) -> Result<PathBuf, Failure> {
        Ok(self.conda(&stage::real_input_folder().join("nextest"), &["cargo-nextest"])?.join("bin/cargo-nextest"))
    }

    /// Returns a root with the loader and the libraries of the oldest supported glibc.
    pub(super) fn oldest_glibc(&self, architecture: &Architecture) -> Result<PathBuf, Failure> {
        let folder = self.conda(&self.folder.join(architecture.sysroot), &[architecture.sysroot])?;
        Ok(folder.join(format!("{}-conda-linux-gnu/sysroot", architecture.name)))
    }

    fn conda(&self, folder: &Path, names: &[&str]) -> Result<PathBuf, Failure> {
        let pins = names.iter().map(|name| self.pins.get("conda-forge", name)).collect::<Result<Vec<_>, _>>()?;
        install_once(folder, &pins, &|| {
            if !stage::succeeds(&mut stage::program("micromamba", &["--version"])) {
                return Err(Failure::Refused(format!("install micromamba, which fetches {}", names.join(" and "))));
            }
            for (index, pin) in pins.iter().enumerate() {
                let action = if index == 0 { "create" } else { "install" };
                let mut micromamba = stage::program("micromamba", &[action, "--yes", "--quiet", "--override-channels"]);
                micromamba.args(["--channel", "conda-forge", &format!("{}={}", pin.name, pin.value), "--prefix"]);
                stage::run(micromamba.arg(folder)).map_err(|cause| pin.unavailable(&cause))?;
            }
            Ok(())
        })
    }

    /// Returns a folder with a Debian package's `files` and its `control` folder.
    pub(super) fn debian(&self, package: &str) -> Result<PathBuf, Failure> {
        let pins = [self.pins.get("debian", package)?];
        let folder = self.folder.join(package.replace(':', "_"));
        install_once(&folder, &pins, &|| {
            let file = folder.join("package.deb");
            files::empty_folder(&folder)?;
            download(&pins[0], &file)?;
            for (action, name) in [("--extract", "files"), ("--control", "control")] {
                files::output(stage::program("dpkg-deb", &[action]).arg(&file).arg(folder.join(name)))?;
            }
            Ok(())
        })
    }
}

/// Lies beside the tests' other outside programs, because the tests use it too.
pub(super) fn checkers_folder() -> PathBuf {
    stage::real_input_folder().join("packaging")
}

/// The mirrors of Debian and of its security updates.
pub(super) fn debian_mirrors() -> Vec<String> {
    let list = std::env::var(MIRRORS_VARIABLE)
        .ok()
        .or_else(|| {
            let mut apt = stage::program("apt-get", &["indextargets", "--format", "$(REPO_URI)", "Origin: Debian"]);
            files::output(&mut apt).ok().filter(|list| list.contains("http"))
        })
        .unwrap_or_else(|| PUBLIC_MIRRORS.to_string());
    let mut mirrors: Vec<String> = list.split_whitespace().map(|url| url.trim_end_matches('/').to_string()).collect();
    mirrors.sort();
    mirrors.dedup();
    mirrors
}

fn download(pin: &Pin<'_>, file: &Path) -> Result<(), Failure> {
    let mut causes = Vec::new();
    for mirror in debian_mirrors() {
        let mut curl = stage::program("curl", &["--fail", "--silent", "--show-error", "--location", "--retry", "3"]);
        curl.args(["--max-time", "600", &format!("{mirror}/{}", pin.value), "--output"]).arg(file);
        match files::output(&mut curl).and_then(|_| files::sha256(file)) {
            Ok(checksum) if pin.checksums.contains(&checksum.as_str()) => return Ok(()),
            Ok(checksum) => causes.push(format!("{mirror} has it with another checksum, {checksum}")),
            Err(failure) => causes.push(failure.to_string()),
        }
    }
    causes.push(format!("To build an old commit, name snapshots of Debian's archive in {MIRRORS_VARIABLE}."));
    Err(pin.unavailable(&Failure::Refused(causes.join("\n"))))
}

fn install_once(
    folder: &Path,
    pins: &[Pin<'_>],
    install: &dyn Fn() -> Result<(), Failure>,
) -> Result<PathBuf, Failure> {
    let mark = folder.join("prepared");
    let wanted = format!("{pins:?}\n");
    if !files::read(&mark).is_ok_and(|text| text == wanted) {
        files::remove_folder(folder)?;
        install()?;
        files::write(&mark, &wanted)?;
    }
    Ok(folder.to_path_buf())
}
