//! Lists the files of `dist`, so that the program holds them. They are built by `npm run build` in `web` and committed:
//! building the program needs no Node.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    // A folder is watched with all that is in it, so that a new file is not missed.
    println!("cargo::rerun-if-changed=dist");
    let folder = PathBuf::from(variable("CARGO_MANIFEST_DIR")?).join("dist");
    let mut names = Vec::new();
    for entry in fs::read_dir(&folder)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    let mut list = String::from("&[\n");
    for name in &names {
        // The generated code holds no absolute path, so that a release does not depend on the folder it is built in.
        let path = format!(r#"concat!(env!("CARGO_MANIFEST_DIR"), "/dist/", {name:?})"#);
        writeln!(list, "    ({name:?}, include_bytes!({path})),").map_err(io::Error::other)?;
    }
    list.push_str("]\n");
    fs::write(Path::new(&variable("OUT_DIR")?).join("files.rs"), list)
}

fn variable(name: &str) -> io::Result<String> {
    env::var(name).map_err(io::Error::other)
}
