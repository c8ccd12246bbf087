//! File operations whose errors name the path, and tar files that depend only on names and contents.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::stage;

fn failed(action: &'static str, path: &Path) -> impl Fn(io::Error) -> Failure {
    move |source| Failure::Disk { action, path: path.display().to_string(), source }
}

pub(crate) fn absolute(path: &str) -> Result<PathBuf, Failure> {
    std::path::absolute(path).map_err(failed("find", Path::new(path)))
}

pub(crate) fn bytes(path: &Path) -> Result<Vec<u8>, Failure> {
    fs::read(path).map_err(failed("read", path))
}

pub(crate) fn read(path: &Path) -> Result<String, Failure> {
    Ok(String::from_utf8_lossy(&bytes(path)?).into_owned())
}

pub(crate) fn size(path: &Path) -> Result<u64, Failure> {
    Ok(fs::metadata(path).map_err(failed("read", path))?.len())
}

pub(crate) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    create_parent(path)?;
    fs::write(path, text).map_err(failed("write", path))
}

/// Copies the content only, so that the mode of the source does not matter.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    create_parent(to)?;
    fs::write(to, bytes(from)?).map_err(failed("write", to))
}

pub(crate) fn copy_executable(from: &Path, to: &Path) -> Result<(), Failure> {
    use std::os::unix::fs::PermissionsExt;
    copy(from, to)?;
    fs::set_permissions(to, fs::Permissions::from_mode(0o755)).map_err(failed("change the mode of", to))
}

pub(crate) fn copy_folder(from: &Path, to: &Path) -> Result<(), Failure> {
    for name in &below(from)? {
        copy(&from.join(name), &to.join(name))?;
    }
    Ok(())
}

pub(crate) fn link(target: &Path, path: &Path) -> Result<(), Failure> {
    create_parent(path)?;
    std::os::unix::fs::symlink(target, path).map_err(failed("create", path))
}

/// Removes a file, if it exists.
pub(crate) fn remove(path: &Path) -> Result<(), Failure> {
    if path.exists() { fs::remove_file(path).map_err(failed("remove", path)) } else { Ok(()) }
}

/// Creates or empties a file, and its folder.
pub(crate) fn create(path: &Path) -> Result<fs::File, Failure> {
    create_parent(path)?;
    fs::File::create(path).map_err(failed("write", path))
}

pub(crate) fn remove_folder(path: &Path) -> Result<(), Failure> {
    if path.exists() { fs::remove_dir_all(path).map_err(failed("remove", path)) } else { Ok(()) }
}

pub(crate) fn empty_folder(path: &Path) -> Result<(), Failure> {
    remove_folder(path)?;
    fs::create_dir_all(path).map_err(failed("create", path))
}

fn create_parent(path: &Path) -> Result<(), Failure> {
    path.parent().map_or(Ok(()), |parent| fs::create_dir_all(parent).map_err(failed("create", parent)))
}

/// The sorted names in a folder.
pub(crate) fn names(folder: &Path) -> Result<Vec<String>, Failure> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder).map_err(failed("list", folder))? {
        names.push(entry.map_err(failed("list", folder))?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

/// The relative paths of all files below a folder, in a fixed order.
pub(crate) fn below(folder: &Path) -> Result<Vec<String>, Failure> {
    let mut paths = Vec::new();
    for name in names(folder)? {
        let path = folder.join(&name);
        if path.is_dir() && !path.is_symlink() {
            paths.extend(below(&path)?.iter().map(|inner| format!("{name}/{inner}")));
        } else {
            paths.push(name);
        }
    }
    Ok(paths)
}

pub(crate) fn program(path: &Path) -> Command {
    stage::program(&path.to_string_lossy(), &[])
}

/// Runs a program quietly and returns its output. A failure includes what it printed.
pub(crate) fn output(command: &mut Command) -> Result<String, Failure> {
    let program = command.get_program().to_string_lossy().into_owned();
    let done = command.env("LC_ALL", "C").output();
    let done = done.map_err(|source| Failure::Start { program: program.clone(), source })?;
    let printed = String::from_utf8_lossy(&done.stdout).into_owned();
    if done.status.success() {
        return Ok(printed);
    }
    Err(Failure::Refused(format!("{program} failed: {printed}{}", String::from_utf8_lossy(&done.stderr).trim_end())))
}

pub(crate) fn sha256(path: &Path) -> Result<String, Failure> {
    let line = output(stage::program("sha256sum", &["--zero"]).arg(path))?;
    Ok(line.split(' ').next().unwrap_or_default().to_string())
}

/// Sets all modes below a folder to 755 or 644, whatever the caller's umask is.
pub(crate) fn normalise_modes(folder: &Path) -> Result<(), Failure> {
    output(stage::program("chmod", &["-R", "u=rwX,go=rX,a-s"]).arg(folder)).map(drop)
}

/// A `tar` that works in `folder`, sorts by name, and records `time` (in seconds) and the owner root.
pub(crate) fn tar(folder: &Path, time: &str) -> Command {
    let mut tar = stage::program("tar", &["--format=gnu", "--sort=name", "--numeric-owner", "--owner=0", "--group=0"]);
    tar.arg(format!("--mtime=@{time}")).current_dir(folder).env_remove("TAR_OPTIONS");
    tar
}

/// Writes the content of a folder to a tar file.
pub(crate) fn pack(folder: &Path, time: &str, file: &Path) -> Result<(), Failure> {
    normalise_modes(folder)?;
    output(tar(folder, time).args(["--create", "--file"]).arg(file).args(names(folder)?)).map(drop)
}

/// Writes the content of a folder to a tar file, compressed by gzip.
pub(crate) fn pack_compressed(folder: &Path, time: &str, file: &Path) -> Result<(), Failure> {
    let plain = folder.with_added_extension("tar");
    pack(folder, time, &plain)?;
    gzip(&plain, file)
}

pub(crate) fn gzip(from: &Path, to: &Path) -> Result<(), Failure> {
    write_output(stage::program("gzip", &["-9", "--no-name", "--stdout"]).arg(from).env_remove("GZIP"), to)
}

/// Runs a program with its output going to a file.
pub(crate) fn write_output(command: &mut Command, file: &Path) -> Result<(), Failure> {
    output(command.stdout(fs::File::create(file).map_err(failed("write", file))?)).map(drop)
}
