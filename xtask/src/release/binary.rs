//! Builds the binary of one architecture, and checks that old systems can run it.
//!
//! Zig compiles the C code and links against the symbols of an old glibc. The binary still uses the glibc of the
//! system that runs it, and so gets its `memcpy` and `memcmp` for that processor; a static musl build would not.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::architecture::Architecture;
use super::request::NewerGlibc;
use super::{Program, Release, image};
use crate::failure::Failure;
use crate::{files, stage};

pub(super) const OLDEST_GLIBC: &str = "2.17";
/// The libraries that are part of glibc, besides its loader.
const GLIBC_LIBRARIES: &[&str] =
    &["libc.so.6", "libm.so.6", "libpthread.so.0", "libdl.so.2", "librt.so.1", "libutil.so.1"];
/// Variables that start like this reach the build. Others, such as RUSTFLAGS or CFLAGS, could change its result.
const KEPT_VARIABLES: &[&str] = &["HOME", "TMPDIR", "RUSTUP_HOME", "CARGO_BUILD_JOBS", "CARGO_TERM_"];
/// Makes the order of Lua's objects independent of the file system.
pub(super) const ZIG_WRAPPER: &str = "packaging/zig.sh";
/// Gives Zig to librdkafka's build.
pub(super) const CC_WRAPPER: &str = "packaging/cc.sh";
/// Keeps local paths and unused code out of OpenSSL.
const OPENSSL_WRAPPER: &str = "packaging/openssl.sh";
/// Inlines only small functions: LLVM's limits at level 2 are 225, and 325 with `#[inline]`. Unlike level "s", this still
/// unrolls and vectorises loops.
const INLINING: [&str; 2] = ["-Cllvm-args=-inlinedefault-threshold=50", "-Cllvm-args=-inlinehint-threshold=150"];
/// The features of the package `outrigger` in a release.
pub(super) const FEATURES: &str = "kafka-static";
/// Each shell with the usual name of its completion file.
pub(super) const COMPLETIONS: [(&str, &str); 3] =
    [("bash", "outrigger.bash"), ("zsh", "_outrigger"), ("fish", "outrigger.fish")];

/// The pinned cargo, in the checkout.
pub(super) fn cargo(release: &Release<'_>, architecture: &Architecture) -> Result<Command, Failure> {
    let toolchain = release.tools.rust(architecture)?;
    let mut cargo = files::program(&toolchain.join("bin/cargo"));
    cargo.current_dir(&release.checkout.folder).env("RUSTC", toolchain.join("bin/rustc"));
    cargo.env("CARGO_HOME", &release.checkout.cargo_home);
    Ok(cargo)
}

/// Builds with the profile `dist`, and returns the binary. The crates must have been fetched.
pub(super) fn build(release: &Release<'_>, architecture: &Architecture) -> Result<PathBuf, Failure> {
    let checkout = release.checkout;
    let target = architecture.rust_target();
    let toolchain = release.tools.rust(architecture)?;
    let zig = release.tools.zig()?;
    let zig_cache = checkout.build_folder.join("zig");
    let standard_library = toolchain.join("lib/rustlib/src/rust");
    // The last match wins, and the other folders may lie inside the checkout.
    let remapped = [
        (&checkout.folder, "/outrigger"),
        (&checkout.cargo_home, "/cargo"),
        (&checkout.build_folder, "/build"),
        (&zig, "/zig"),
    ];
    let flags = |flag: &str| remapped.map(|(from, to)| format!("{flag}={}={to}", from.display())).to_vec();
    let mut rust_flags = flags("--remap-path-prefix");
    // With the component rust-src, rustc replaces the standard library's own paths by local ones.
    let rustc = files::output(files::program(&toolchain.join("bin/rustc")).arg("-vV"))?;
    let commit = rustc.lines().find_map(|line| line.strip_prefix("commit-hash: ")).unwrap_or_default();
    rust_flags.push(format!("--remap-path-prefix={}=/rustc/{commit}", standard_library.display()));
    rust_flags.extend(INLINING.map(str::to_string));
    let c_flags: Vec<String> = flags("-ffile-prefix-map").iter().map(|flag| format!("'{flag}'")).collect();
    let path = format!("{}/bin:{}", toolchain.display(), std::env::var("PATH").unwrap_or_default());

    let mut build = files::program(&zig.join("bin/cargo-zigbuild"));
    build.args(["zigbuild", "--frozen", "--profile", "dist", "--package", "outrigger", "--features", FEATURES]);
    build.args(["--target", &format!("{target}.{OLDEST_GLIBC}")]).current_dir(&checkout.folder).env_clear();
    build.envs(std::env::vars_os().filter(|(name, _)| {
        name.to_str().is_some_and(|name| KEPT_VARIABLES.iter().any(|kept| name.starts_with(kept)))
    }));
    build.env("PATH", path).env("CARGO_HOME", &checkout.cargo_home).env("CARGO_TARGET_DIR", &checkout.build_folder);
    build.env("CARGO_ENCODED_RUSTFLAGS", rust_flags.join("\x1f"));
    build.env("TARGET_CFLAGS", c_flags.join(" ")).env("CC_SHELL_ESCAPED_FLAGS", "1");
    // Without a Python, cargo-zigbuild cannot prefer another Zig that is installed as a module.
    build.env("CARGO_ZIGBUILD_PYTHON_PATH", "false").env("OUTRIGGER_ZIG", zig.join("ziglang/zig"));
    build.env("CARGO_ZIGBUILD_ZIG_PATH", crate::repository().join(ZIG_WRAPPER));
    build.envs(
        ["CARGO_ZIGBUILD_CACHE_DIR", "ZIG_GLOBAL_CACHE_DIR", "ZIG_LOCAL_CACHE_DIR"].map(|name| (name, &zig_cache)),
    );
    build.envs(["CC", "CXX"].map(|name| (name, crate::repository().join(CC_WRAPPER))));
    build.env("OPENSSL_SRC_PERL", crate::repository().join(OPENSSL_WRAPPER));
    // librdkafka must not find this machine's libraries. Its debug symbols would only be stripped.
    build.env("PKG_CONFIG", "false").env("MKL_NO_DEBUG_SYMBOLS", "y");
    // mimalloc and OpenSSL embed the time. The commit's time would be wrong here: cargo does not watch this variable,
    // and would keep the objects of an earlier commit.
    build.env("SOURCE_DATE_EPOCH", "0");
    build.env("OUTRIGGER_VERSION", release.version);
    stage::run(&mut build)?;

    let binary = checkout.build_folder.join(target).join("dist/outrigger");
    let text = files::read(&binary)?;
    // A short folder, such as /src, also occurs in paths that were remapped.
    let mut local =
        [&checkout.folder, &checkout.cargo_home, &toolchain].into_iter().filter(|path| path.iter().count() > 2);
    match local.find(|path| text.contains(&format!("{}/", path.display()))) {
        Some(path) => Err(Failure::Refused(format!(
            "{} contains the path {}, so other machines build other bytes; find it with `strings`",
            binary.display(),
            path.display()
        ))),
        None => Ok(binary),
    }
}

/// What a binary needs from the system that runs it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Needs {
    /// The version of the newest symbol of glibc.
    pub(super) glibc: Vec<u32>,
    /// Libraries that belong to glibc, without the loader.
    pub(super) libraries: Vec<String>,
    pub(super) other_libraries: Vec<String>,
}

impl Needs {
    pub(super) fn from_binary(binary: &Path) -> Result<Needs, Failure> {
        let mut readelf = stage::program("readelf", &["--wide", "--dynamic", "--version-info"]);
        Ok(Needs::parse(&files::output(readelf.arg(binary))?))
    }

    pub(super) fn parse(readelf: &str) -> Needs {
        let versions = readelf.split("Name: GLIBC_").skip(1).filter_map(|rest| rest.split_whitespace().next());
        let needed = readelf.lines().filter(|line| line.contains("(NEEDED)"));
        let names = needed.filter_map(|line| line.split_once('[')?.1.strip_suffix(']'));
        let names = names.filter(|name| !name.starts_with("ld-linux")).map(str::to_string);
        let (libraries, other_libraries) = names.partition(|name| GLIBC_LIBRARIES.contains(&name.as_str()));
        Needs { glibc: versions.map(numbers).max().unwrap_or_default(), libraries, other_libraries }
    }

    pub(super) fn glibc_version(&self) -> String {
        self.glibc.iter().map(u32::to_string).collect::<Vec<_>>().join(".")
    }

    /// Names what a system with only the oldest glibc lacks.
    pub(super) fn beyond_oldest(&self) -> Vec<String> {
        let glibc = (self.glibc > numbers(OLDEST_GLIBC)).then(|| format!("glibc {}", self.glibc_version()));
        glibc.into_iter().chain(self.other_libraries.iter().cloned()).collect()
    }
}

fn numbers(version: &str) -> Vec<u32> {
    version.split('.').map_while(|number| number.parse().ok()).collect()
}

/// Checks the processor, the libraries and, if this machine can run it, the version of a binary.
pub(super) fn check(
    release: &Release<'_>,
    architecture: &Architecture,
    binary: &Path,
    newer_glibc: NewerGlibc,
) -> Result<(), Failure> {
    let bytes = files::bytes(binary)?;
    let file = binary.display();
    if !bytes.starts_with(b"\x7fELF") || bytes.get(18..20) != Some(&architecture.elf_machine.to_le_bytes()) {
        return Err(Failure::Refused(format!("{file} is not a program for {}", architecture.name)));
    }
    let needs = Needs::from_binary(binary)?;
    println!("{}: {} bytes, newest symbol GLIBC_{}", architecture.name, bytes.len(), needs.glibc_version());
    let lacking = needs.beyond_oldest();
    if !lacking.is_empty() {
        let message = format!("{file} needs {}, but a release needs only glibc {OLDEST_GLIBC}", lacking.join(" and "));
        match newer_glibc {
            NewerGlibc::Warn => println!("warning: {message}"),
            NewerGlibc::Refuse => return Err(Failure::Refused(format!("{message}; --allow-newer-glibc accepts it"))),
        }
    }
    if architecture.is_native() {
        let printed = files::output(files::program(binary).arg("--version"))?;
        if printed.trim() != format!("outrigger {}", release.version) {
            return Err(Failure::Refused(format!("{file} is {}, not {}", printed.trim(), release.version)));
        }
    }
    Ok(())
}

/// Returns a folder with the completions. One of the programs prints them, under qemu if none is native.
pub(super) fn completions(release: &Release<'_>, programs: &[Program]) -> Result<PathBuf, Failure> {
    let folder = release.work.join("completions");
    let Some(program) = programs.iter().max_by_key(|program| program.architecture.is_native()) else {
        return Ok(folder);
    };
    for (shell, name) in COMPLETIONS {
        let mut command = files::program(&program.binary);
        if !program.architecture.is_native() {
            command = stage::program(&format!("qemu-{}-static", program.architecture.name), &["-L"]);
            command.arg(image::root(release, program)?).arg(&program.binary);
        }
        files::write(&folder.join(name), &files::output(command.args(["completions", shell]))?)?;
    }
    Ok(folder)
}
