//! The processors that a release is made for, and the names that Rust, Debian and conda-forge use for them.

use crate::failure::Failure;

/// One kind of processor.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Architecture {
    /// As `uname -m` prints it.
    pub(super) name: &'static str,
    /// The name in Debian and in OCI images.
    pub(super) debian: &'static str,
    /// The machine number in the header of an ELF file.
    pub(super) elf_machine: u16,
    /// The dynamic loader, below /usr.
    pub(super) loader: &'static str,
    /// The package of conda-forge that holds glibc.
    pub(super) sysroot: &'static str,
    /// Makes machine code compress better. The filter for ARM is too new for old systems.
    pub(super) xz_filter: Option<&'static str>,
}

pub(super) const ARCHITECTURES: &[Architecture] = &[
    Architecture {
        name: "x86_64",
        debian: "amd64",
        elf_machine: 62,
        loader: "lib64/ld-linux-x86-64.so.2",
        sysroot: "sysroot_linux-64",
        xz_filter: Some("--x86"),
    },
    Architecture {
        name: "aarch64",
        debian: "arm64",
        elf_machine: 183,
        loader: "lib/ld-linux-aarch64.so.1",
        sysroot: "sysroot_linux-aarch64",
        xz_filter: None,
    },
];

impl Architecture {
    pub(super) fn named(name: &str) -> Result<&'static Architecture, Failure> {
        let found = ARCHITECTURES.iter().find(|architecture| architecture.name == name);
        found.ok_or_else(|| Failure::Usage(format!("there is no architecture `{name}`; use x86_64 or aarch64")))
    }

    pub(super) fn rust_target(&self) -> String {
        format!("{}-unknown-linux-gnu", self.name)
    }

    pub(super) fn is_native(&self) -> bool {
        self.name == std::env::consts::ARCH
    }
}
