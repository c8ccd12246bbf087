"""Root file systems: made once by debootstrap, used through a fresh overlay, and entered by chroot or booted with systemd."""

import hashlib
import os
import shutil
import signal
import subprocess
from contextlib import ExitStack, contextmanager
from pathlib import Path

from isolation import require, run, wait_until

ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
# These hold nothing that outlives a restart.
VOLATILE = ["proc", "sys", "dev", "run", "tmp"]


def empty(folder):
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    return folder


def bootstrap(options, architecture, suite, packages):
    """Returns a minimal Debian. It is kept for the next proof."""
    folder = options.work / f"{suite}-{architecture}-{packages.replace(',', '-')}"
    mark = folder.with_suffix(".prepared")
    if not mark.exists():
        def has_suite(mirror):
            return subprocess.run(["curl", "-fsL", f"{mirror}/dists/{suite}/Release"], capture_output=True).returncode == 0

        mirror = next(filter(has_suite, options.mirror), None)
        require(mirror, f"none of {options.mirror} has {suite}; name a mirror or Debian's archive in OUTRIGGER_DEBIAN_MIRRORS")
        print(f"debootstrap: {suite} for {architecture}")
        # In a container debootstrap makes no device files, which a user namespace forbids.
        run("debootstrap", "--variant=minbase", f"--arch={architecture}", f"--include={packages}", suite, empty(folder), mirror,
            env={**os.environ, "container": "lxc"}, timeout=3600)
        mark.touch()
    return folder


class Root:
    def __init__(self, path):
        self.path = path

    def mount(self, place, *source):
        run("mount", *source, self.path / place)

    def keep_writable(self, folder):
        """Makes a folder a mount of its own, which stays writable when the root is read-only."""
        self.mount(folder[1:], "--bind", self.path / folder[1:])

    def as_root(self, *command):
        return run("chroot", self.path, *command, env=ENVIRONMENT)

    def as_user(self, user, folder, *command):
        """Returns the words that run a command as `user` (two numbers) in `folder`, with the root read-only."""
        uid, gid = user
        script = f'mount -o remount,bind,ro "$0" && exec unshare --root "$0" --wd {folder} --setgid {gid} --setuid {uid} "$@"'
        return ["unshare", "--mount", "sh", "-c", script, self.path, *command]

    def files(self):
        """Returns each path with its mode, its owner and its content's checksum."""
        found = {}
        for folder, folders, names in os.walk(self.path):
            if folder == str(self.path):
                folders[:] = [name for name in folders if name not in VOLATILE]
            for path in (Path(folder, name) for name in folders + names):
                status = path.lstat()
                content = os.readlink(path) if path.is_symlink() else path.is_file() and hashlib.sha256(path.read_bytes()).digest()
                found[f"/{path.relative_to(self.path)}"] = (status.st_mode, status.st_uid, content)
        return found


@contextmanager
def overlay(base, folder):
    """Yields a Root that starts as `base`. Its changes stay in `folder` until the next proof."""
    path, changes, work = (empty(folder / name) for name in ["root", "changes", "work"])
    run("mount", "-t", "overlay", "overlay", "-o", f"userxattr,lowerdir={base},upperdir={changes},workdir={work}", path)
    try:
        root = Root(path)
        for name in VOLATILE:
            (path / name).mkdir(exist_ok=True)
        root.mount("proc", "-t", "proc", "proc")
        # Root in here is the machine's root to the files of these two.
        root.mount("proc/sys", "--bind", "-o", "ro", path / "proc/sys")
        root.mount("sys", "-t", "sysfs", "-o", "ro", "sysfs")
        for name, mode in [("dev", "755"), ("run", "755"), ("tmp", "1777")]:
            root.mount(name, "-t", "tmpfs", "-o", f"mode={mode}", "tmpfs")
        for name in ["null", "zero", "full", "random", "urandom", "tty"]:
            (path / "dev" / name).touch()
            root.mount(f"dev/{name}", "--bind", f"/dev/{name}")
        (path / "dev/pts").mkdir()
        root.mount("dev/pts", "-t", "devpts", "-o", "newinstance,ptmxmode=666", "devpts")
        (path / "dev/ptmx").symlink_to("pts/ptmx")
        yield root
    finally:
        run("umount", "--lazy", path)


class Booted(Root):
    """A root whose process 1 is systemd."""

    def __init__(self, path, process):
        super().__init__(path)
        self.entered = ["nsenter", "--target", str(process), "--mount", "--pid", "--cgroup"]

    def as_root(self, *command):
        return run(*self.entered, *command, env=ENVIRONMENT)

    def as_user(self, user, folder, *command):
        return [*self.entered, f"--setuid={user[0]}", f"--setgid={user[1]}", "env", f"--chdir={folder}", *command]


@contextmanager
def booted(root):
    """Boots systemd as a container engine would, in a new control group below this process's own."""
    with ExitStack() as stack:
        # Only a namespace of control groups that belongs to this user namespace may mount them.
        script = """
            mount -t cgroup2 cgroup2 "$0/sys/fs/cgroup" && group=$(mktemp -d "$0/sys/fs/cgroup/outrigger-proof.XXXXXX") || exit
            chmod 755 "$group"
            sh -c 'echo $$ > "$1/cgroup.procs" && exec unshare --cgroup --mount --pid --fork --kill-child sh -ec "$2" "$0"' "$0" "$group" "$1"
            find "$group" -depth -type d -delete
        """
        boot = """
            cd "$0"
            umount sys/fs/cgroup && mount -t cgroup2 cgroup2 sys/fs/cgroup
            mount -t proc proc proc && mount --bind -o ro proc/sys proc/sys
            pivot_root . mnt && umount --lazy /mnt && mount --make-rshared /
            exec /lib/systemd/systemd --unit=multi-user.target
        """
        command = ["unshare", "--cgroup", "--mount", "sh", "-c", script, root.path, boot]
        log = root.path.with_name("boot.log")
        output, environment = stack.enter_context(log.open("w")), {**ENVIRONMENT, "container": "other"}
        shell = stack.enter_context(subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output))

        def has_started():
            require(shell.poll() is None, f"systemd did not boot:\n{log.read_text()}")
            return (root.path / "run/systemd/private").exists()

        wait_until(has_started, "systemd")
        first = int(run("pgrep", "--oldest", "--exact", "systemd"))
        stack.callback(os.kill, first, signal.SIGKILL)
        system = Booted(root.path, first)
        system.as_root("systemctl", "start", "multi-user.target")
        yield system
