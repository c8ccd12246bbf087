use super::binary::Needs;
use super::contents::{Crate, Package};
use super::*;

/// A folder that is removed at the end of the test.
struct Scratch(PathBuf);

impl Scratch {
    fn with(name: &str, texts: &[(&str, &str)]) -> Scratch {
        let folder = std::env::temp_dir().join(format!("xtask-release-{name}-{}", std::process::id()));
        files::empty_folder(&folder).unwrap();
        for (path, text) in texts {
            files::write(&folder.join(path), text).unwrap();
        }
        Scratch(folder)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        files::remove_folder(&self.0).unwrap();
    }
}

fn file(path: &str) -> String {
    files::read(&crate::repository().join(path)).unwrap()
}

fn package(name: &str, version: &str, licence: &str) -> Package {
    Package { name: name.to_string(), version: version.to_string(), licence: licence.to_string() }
}

#[test]
fn the_chart_has_the_version_of_the_program() {
    let version = checkout::workspace_version(&crate::repository()).unwrap();
    assert!(file("packaging/chart/Chart.yaml").contains(&format!("\nversion: {version}\nappVersion: \"{version}\"\n")));
}

#[test]
fn the_released_image_starts_like_that_of_the_dockerfile() {
    let ports = image::PORTS.map(|port| port.to_string()).join(" ");
    for line in [
        format!("--uid {} ", image::USER_ID),
        format!("\nENTRYPOINT [\"{}\"]\n", image::ENTRY_POINT),
        format!("\nENV OUTRIGGER_CONFIG={}\n", image::CONFIG_FILE),
        format!("\nWORKDIR {0}\nVOLUME {0}\n", image::DATA_FOLDER),
        format!("\nEXPOSE {ports}\n"),
        format!(" --features {}\n", binary::FEATURES),
    ] {
        assert!(file("Dockerfile").contains(&line), "{line}");
    }
}

#[test]
fn a_patch_has_the_changes_and_nothing_that_a_user_may_have_edited() {
    let before = "kind: Pod\nmetadata:\n  name: a\n  labels: {}\nspec:\n  size: 1\n  list:\n    - name: x\n      args: [a]\n    - name: y\n      args: [b]\n";
    let after = before.replace("[a]", "[b]\n      # Why.\n      env: []");
    let patch = "kind: Pod\nmetadata:\n  name: a\nspec:\n  list:\n    - name: x\n      args: [b]\n      # Why.\n      env: []\n";
    assert_eq!(manifests::patch(before, &after), patch);
}

#[test]
fn a_binary_that_needs_more_than_the_oldest_glibc_is_noticed() {
    let lacking = |library: &str, version: &str| {
        let text = format!(
            " 0x01 (NEEDED) Shared library: [{library}]\n 0x01 (NEEDED) Shared library: [ld-linux-x86-64.so.2]\n\
             0x0010: Name: GLIBC_2.3.4  Flags: none  Version: 2\n 0x0020: Name: GLIBC_{version}  Flags: none  Version: 3\n"
        );
        Needs::parse(&text).beyond_oldest()
    };
    assert!(lacking("libc.so.6", "2.17").is_empty() && lacking("libm.so.6", "2.9").is_empty());
    assert_eq!(lacking("libgcc_s.so.1", "2.18"), ["glibc 2.18", "libgcc_s.so.1"]);
    let ours = Needs::from_binary(&std::env::current_exe().unwrap()).unwrap();
    assert!(ours.glibc_version().starts_with("2.") && ours.libraries.contains(&"libc.so.6".to_string()), "{ours:?}");
}

#[test]
fn the_contents_name_each_outside_package_once_with_its_checksum() {
    let tree =
        "outrigger v0.1.0 (/src/outrigger)|Apache-2.0\nb v1.0.0+c.2|MIT/Apache-2.0\na v2.0.0|MIT\na v2.0.0|MIT (*)\n";
    let packages = contents::parse_tree(tree);
    assert_eq!(packages, [package("a", "2.0.0", "MIT"), package("b", "1.0.0+c.2", "MIT OR Apache-2.0")]);
    assert_eq!(sbom::purl("cargo", &packages[1]), "pkg:cargo/b@1.0.0%2Bc.2");
    let lock = "\nname = \"a\"\nversion = \"2.0.0\"\n\n[[package]]\nname = \"b\"\nversion = \"1.0.0+c.2\"\nchecksum = \"ff\"\n";
    let checksums: Vec<_> = packages.iter().map(|package| contents::checksum(lock, package)).collect();
    assert_eq!(checksums, [None, Some("ff".to_string())]);
    let page = contents::parse_page(&file(contents::PAGE_LICENCES));
    assert!(page.iter().any(|package| sbom::purl("npm", package).starts_with("pkg:npm/%40codemirror/view@")));
}

#[test]
fn the_contents_name_the_c_libraries_of_kafka_with_their_own_versions() {
    let scratch = Scratch::with("c", &[("src/zlib/zlib.h", "#define ZLIB_VERSION \"1.3.1\"\n")]);
    let crates = [("libz-sys", "1.1.0"), ("openssl-src", "300.5.0+3.5.0"), ("rdkafka-sys", "4.9.0+2.10.0")].map(
        |(name, version)| Crate {
            package: package(name, version, "MIT"),
            checksum: String::new(),
            folder: scratch.0.clone(),
        },
    );
    let listed = contents::c_libraries(&crates).unwrap();
    let purls: Vec<String> = listed.iter().map(|package| sbom::purl("generic", package)).collect();
    assert_eq!(purls, ["pkg:generic/zlib@1.3.1", "pkg:generic/openssl@3.5.0", "pkg:generic/librdkafka@2.10.0"]);
    assert!(contents::c_libraries(&crates[..2]).unwrap_err().to_string().contains("librdkafka"));
}

#[test]
fn notices_have_each_licence_text_once_and_the_authors_of_a_crate_without_one() {
    let texts = [
        ("a/LICENSE-MIT", "same words"),
        ("a/c/library/COPYING", "words of the C library"),
        ("a/tests/LICENSE", "not compiled"),
        ("b/licence", "same words"),
        ("c/Cargo.toml", "[package]\nauthors = [\n    \"Kim\",\n    \"Lee\",\n]\n"),
    ];
    let scratch = Scratch::with("notices", &texts);
    let with = |licence: &str| {
        let named = |name| Crate {
            package: package(name, "1", licence),
            checksum: String::new(),
            folder: scratch.0.join(name),
        };
        notices::crate_notices(&["a", "b", "c"].map(named))
    };
    let notices = with("MIT").unwrap();
    let counts = ["same words", "words of the C library", "not compiled", "Copyright Kim, Lee."];
    assert_eq!(counts.map(|text| notices.matches(text).count()), [1, 1, 0, 1], "{notices}");
    assert_eq!(with("Zlib").unwrap_err().to_string(), "c 1 has no text for its licence, Zlib");
}

#[test]
fn an_output_folder_with_other_files_is_not_emptied() {
    let scratch = Scratch::with("out", &[("SHA256SUMS", ""), ("outrigger_0.1.0_amd64.deb", "")]);
    require_no_foreign_files(&scratch.0).unwrap();
    files::write(&scratch.0.join("outrigger.yaml"), "").unwrap();
    assert!(require_no_foreign_files(&scratch.0).unwrap_err().to_string().contains("`outrigger.yaml`"));
}

#[test]
fn a_second_build_that_differs_names_the_files() {
    let failure = compare("aa  one\nbb  two\n", "aa  one\ncc  two\n", Path::new("second")).unwrap_err();
    assert_eq!(failure.to_string(), "the second build, in second, differs in two");
}

/// These run helm, actionlint, git and GNU tar.
#[cfg(feature = "suites")]
mod suite_packaging {
    use std::fs::{self, File};
    use std::os::unix::fs::PermissionsExt;
    use std::time::{Duration, SystemTime};

    use super::*;

    fn checker(name: &str) -> PathBuf {
        tools::checkers_folder().join("bin").join(name)
    }

    #[test]
    #[ignore = "suite packaging"]
    fn the_files_of_kubernetes_are_what_the_chart_renders() {
        let helm = checker("helm");
        for (path, text) in manifests::generate(&helm).unwrap() {
            assert_eq!(file(&path), text, "{path} differs from the chart; run `cargo xtask release manifests`");
        }
    }

    #[test]
    #[ignore = "suite packaging"]
    fn the_workflows_pass_actionlint() {
        let actionlint = checker("actionlint");
        let folder = crate::repository().join(".github/workflows");
        // Its optional checkers are switched off, so that the result does not depend on what else is installed.
        let mut command = files::program(&actionlint);
        command.args(["-shellcheck=", "-pyflakes="]).args(files::names(&folder).unwrap()).current_dir(folder);
        files::output(&mut command).unwrap();
    }

    #[test]
    #[ignore = "suite packaging"]
    fn dpkg_unpacks_a_package_that_was_compressed_with_the_filter_for_machine_code() {
        let control = "Package: shop\nVersion: 1\nArchitecture: amd64\nMaintainer: none\nDescription: a test\n";
        let scratch = Scratch::with("deb", &[("root/DEBIAN/control", control), ("root/usr/bin/shop", "code")]);
        files::normalise_modes(&scratch.0.join("root")).unwrap();
        let run = |program: &str, words: &[&str]| {
            files::output(stage::program(program, words).current_dir(&scratch.0)).unwrap()
        };
        run("dpkg-deb", &["-Znone", "--build", "root", "plain.deb"]);
        let x86 = &architecture::ARCHITECTURES[0];
        deb::compress(x86, &scratch.0.join("plain.deb"), &scratch.0.join("shop.deb")).unwrap();

        assert_eq!(run("dpkg-deb", &["--field", "shop.deb", "Package"]), "shop\n");
        run("dpkg-deb", &["--extract", "shop.deb", "unpacked"]);
        assert_eq!(files::read(&scratch.0.join("unpacked/usr/bin/shop")).unwrap(), "code");
        run("ar", &["x", "shop.deb", "data.tar.xz"]);
        assert!(run("xz", &["--list", "--verbose", "--verbose", "data.tar.xz"]).contains("--x86"));
    }

    #[test]
    #[ignore = "suite packaging"]
    fn only_the_archive_of_lua_is_sorted_however_it_was_filled() {
        // `env ar` stands in for `zig ar`.
        let scratch = Scratch::with("lua", &[("x y/a.o", "a"), ("x y/b.o", "b"), ("x y/c.o", "c")]);
        let ar = |words: &[&str]| {
            let mut wrapper = files::program(&crate::repository().join(binary::ZIG_WRAPPER));
            files::output(wrapper.current_dir(&scratch.0).env("OUTRIGGER_ZIG", "env").arg("ar").args(words)).unwrap()
        };
        for (archive, order) in [("x y/liblua5.1.a", "a.o\nb.o\nc.o\n"), ("x y/libzstd.a", "c.o\nb.o\na.o\n")] {
            ar(&["cq", archive, "x y/c.o", "x y/b.o"]);
            ar(&["cq", archive, "x y/a.o"]);
            ar(&["s", archive]);
            assert_eq!(ar(&["t", archive]), order);
        }
    }

    #[test]
    #[ignore = "suite packaging"]
    fn librdkafka_gets_the_compiler_of_the_target() {
        let mut wrapper = files::program(&crate::repository().join(binary::CC_WRAPPER));
        wrapper.env("TARGET", "aarch64-unknown-linux-gnu").env("CC_aarch64_unknown_linux_gnu", "echo");
        let printed = files::output(wrapper.arg("a.c")).unwrap();
        let macro_flag = printed.strip_suffix(" a.c\n").unwrap();
        assert!(file("Dockerfile").contains(&format!(" CFLAGS={macro_flag} ")), "{printed}");
    }

    #[test]
    #[ignore = "suite packaging"]
    fn an_archive_does_not_depend_on_times_modes_or_the_order_of_writing() {
        let first = Scratch::with("first", &[("in/a/one", "1"), ("in/a/two", "2")]);
        let second = Scratch::with("second", &[("in/a/two", "2"), ("in/a/one", "1")]);
        let changed = File::open(second.0.join("in/a/one")).unwrap();
        changed.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(5)).unwrap();
        changed.set_permissions(fs::Permissions::from_mode(0o600)).unwrap();
        let packed = |scratch: &Scratch| {
            files::pack_compressed(&scratch.0.join("in"), "1000", &scratch.0.join("out")).unwrap();
            files::sha256(&scratch.0.join("out")).unwrap()
        };
        assert_eq!(packed(&first), packed(&second));
        files::write(&second.0.join("in/a/one"), "3").unwrap();
        assert_ne!(packed(&first), packed(&second));
    }

    #[test]
    #[ignore = "suite packaging"]
    fn a_release_takes_only_tracked_files_and_refuses_changes() {
        let texts =
            [("Cargo.toml", "version = \"1.2.3\"\n"), (".gitignore", "token\n"), ("a/kept", ""), ("a/token", "")];
        let scratch = Scratch::with("checkout", &texts);
        let script =
            "git init -q && git add . && git -c user.name=N -c user.email=n@example.org commit -q --no-gpg-sign -m m";
        let mut shell = stage::program("sh", &["-c", script]);
        files::output(shell.current_dir(&scratch.0).env("GIT_COMMITTER_DATE", "2026-01-02T03:04:05+09:00")).unwrap();
        let checkout = Checkout::read(scratch.0.clone()).unwrap();
        assert_eq!((checkout.version.as_str(), checkout.date.as_str()), ("1.2.3", "2026-01-01T18:04:05Z"));
        checkout.require_clean().unwrap();
        checkout.export("a/", &scratch.0.join("out")).unwrap();
        assert_eq!(files::below(&scratch.0.join("out")).unwrap(), ["kept"]);
        assert!(checkout.require_clean().unwrap_err().to_string().contains("--allow-dirty:\n?? out/"));
    }
}
