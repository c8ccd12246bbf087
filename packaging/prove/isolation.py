"""Moves the proof into namespaces of its own, and runs programs. When the proof ends, its processes and mounts end too."""

import ctypes
import os
import subprocess
import sys
import time
from pathlib import Path

CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
# Generous, because an emulated processor is some twenty times slower.
DEADLINE_SECONDS = 900


def require(holds, complaint):
    if not holds:
        sys.exit(f"not proven: {complaint}")


def run(*command, timeout=DEADLINE_SECONDS, **options):
    """Returns what a program printed on both outputs. The proof fails if the program does."""
    words = [str(word) for word in command]
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=timeout, **options)
    printed = done.stdout.decode(errors="replace")
    require(done.returncode == 0, f"`{' '.join(words)}` ended with {done.returncode}:\n{printed[-4000:]}")
    return printed


def wait_until(holds, what):
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not holds():
        require(time.monotonic() < deadline, f"waited in vain for {what}")
        time.sleep(0.1)


def unshare(namespace):
    if ctypes.CDLL(None, use_errno=True).unshare(namespace) != 0:
        sys.exit(f"cannot make a namespace: {os.strerror(ctypes.get_errno())}")


def enter(architecture):
    """Starts this program again as process 1 of new namespaces, in which programs of the architecture can run."""
    if os.getpid() != 1:
        require(os.geteuid() == 0, "the proof needs root")
        enter_user_namespace()
        namespaces = ["--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
        os.execvp("unshare", ["unshare", *namespaces, sys.executable, "-B", "-u", *sys.argv])
    os.umask(0o022)
    if architecture != os.uname().machine:
        # Since Linux 6.7 a user namespace has interpreters of its own. Before that, the machine's must be registered.
        folder, rule = Path("/proc/sys/fs/binfmt_misc"), Path(f"/usr/lib/binfmt.d/qemu-{architecture}.conf")
        require(rule.exists(), f"{rule} is missing; install qemu-user-static")
        if subprocess.run(["mount", "-t", "binfmt_misc", "binfmt_misc", folder], capture_output=True).returncode == 0:
            (folder / "register").write_text(rule.read_text().strip())


def enter_user_namespace():
    """Keeps the numbers of all users. Only a process outside the namespace may write such a map."""
    process, (waiting, entered) = os.getpid(), os.pipe()
    if (writer := os.fork()) == 0:
        os.close(entered)
        os.read(waiting, 1)
        for name in ["uid_map", "gid_map"]:
            Path(f"/proc/{process}/{name}").write_text("0 0 65536")
        os._exit(0)
    unshare(CLONE_NEWUSER)
    os.close(entered)
    require(os.waitpid(writer, 0)[1] == 0, "cannot map the users into a namespace")


def leave_network():
    """From here on there is only a loopback, on which the default ports are free."""
    unshare(CLONE_NEWNET)
    run("ip", "link", "set", "lo", "up")
