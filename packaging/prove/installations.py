"""The ways to install and run Outrigger in a root. Each does what its user would do."""

import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import steps
from isolation import DEADLINE_SECONDS, require, run, wait_until
from roots import ENVIRONMENT

ORDINARY_USER = (1000, 1000)
CONFIGURATION = "/etc/outrigger/outrigger.yaml"
EXIT_REFUSED = 78
REPOSITORY = Path(__file__).parents[2]


class Installation:
    """A process that the proof starts itself. Only `data` and /tmp are writable for it."""

    user, arguments, environment = ORDINARY_USER, [], ENVIRONMENT

    def __init__(self, root):
        self.root, self.process = root, None

    def download(self, file):
        shutil.copy(file, self.root.path / "tmp")
        return f"/tmp/{file.name}"

    def run_documented(self, release, page, beginning):
        """Runs the block of a page that begins so, as root beside the downloads. The start is left to `start`."""
        blocks = re.findall(rf"^```sh norun\n({beginning}.*?)\n```", (REPOSITORY / page).read_text(), re.MULTILINE | re.DOTALL)
        require(len(blocks) == 1, f"{page} must have one block that begins with `{beginning}`")
        script = re.sub(r"( && |\n)outrigger$", "", blocks[0]).replace("sudo ", "")
        script = script.replace("x86_64", release.processor).replace("amd64", release.architecture)
        self.root.as_root("sh", "-ec", f"cd /tmp\n{script}")

    def download_and_check(self, release, file):
        self.download(file)
        self.download(release.checksums)
        self.run_documented(release, "docs/install.md", "sha256sum")

    def start(self):
        log = self.root.path / "run/outrigger.log"
        with log.open("a") as output:
            command = self.root.as_user(self.user, self.data, self.binary, *self.arguments)
            self.process = subprocess.Popen(command, env=self.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)

        def is_ready():
            require(self.process.poll() is None, f"it ended with {self.process.returncode}:\n{log.read_text()[-4000:]}")
            return steps.is_ready()

        wait_until(is_ready, "the start")

    def process_id(self):
        return self.process.pid

    def stop(self):
        self.process.terminate()
        require(self.process.wait(DEADLINE_SECONDS) == 0, f"it ended with {self.process.returncode} on SIGTERM")

    def kill_and_upgrade(self, newer, load):
        self.process.kill()
        self.process.wait()
        self.upgrade(newer)
        self.start()

    def go_back(self, older):
        """Installs an earlier patch release, which must refuse the data until it is told to use it."""
        self.stop()
        self.upgrade(older)
        command = self.root.as_user(self.user, self.data, self.binary, *self.arguments)
        refused = subprocess.run(command, env=self.environment, capture_output=True, text=True, timeout=DEADLINE_SECONDS)
        require(refused.returncode == EXIT_REFUSED and "--allow-downgrade" in refused.stderr, f"no refusal of newer data: {refused}")
        self.arguments = [*self.arguments, "--allow-downgrade"]
        self.start()

    def client(self, *command):
        return run(*self.root.as_user(ORDINARY_USER, "/tmp", *command), env=self.environment)

    def make_data_folder(self):
        (self.root.path / self.data[1:]).mkdir(parents=True)
        os.chown(self.root.path / self.data[1:], *self.user)
        self.root.keep_writable(self.data)

    def is_bookkeeping(self, path):
        return False


class Archive(Installation):
    name, binary, data = "archive", "/usr/local/bin/outrigger", "/home/user"

    def install(self, release):
        self.make_data_folder()
        self.download_and_check(release, release.archive)
        self.run_documented(release, "docs/install.md", "tar")

    def upgrade(self, release):
        self.root.as_root("tar", "-xf", self.download(release.archive), "-C", "/tmp")
        self.root.as_root("install", f"/tmp/{release.archive.name.removesuffix('.tar.xz')}/outrigger", "/usr/local/bin/")

    def remove(self):
        self.stop()
        self.root.as_root("rm", self.binary)
        outside = [path for path in os.listdir(self.root.path / self.data[1:]) if path != "outrigger-data"]
        require(not outside, f"it wrote beside its data: {outside}")


class Unpacked(Installation):
    """The archive's binary in a root that has nothing but glibc."""

    binary, data = "/outrigger", "/data"

    def __init__(self, root, release):
        super().__init__(root)
        (root.path / "outrigger").write_bytes(release.member("outrigger"))
        (root.path / "outrigger").chmod(0o755)
        self.make_data_folder()


class Container(Installation):
    """Runs what the image's configuration says, as umoci has translated it for a container engine."""

    def __init__(self, root, configuration):
        super().__init__(root)
        process = json.loads(configuration.read_text())["process"]
        self.binary, *self.arguments = process["args"]
        self.user, self.data = (process["user"]["uid"], process["user"]["gid"]), process["cwd"]
        root.keep_writable(self.data)
        # Its configuration listens on all addresses, so it needs a token.
        command = root.as_user(self.user, "/", self.binary, "token", "new", "proof", "--scope", "ingest,query,admin")
        made = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True)
        require(made.returncode == 0, made.stderr)
        (root.path / "run/secrets").mkdir()
        (root.path / "run/secrets/tokens.yaml").write_text(made.stderr)
        (root.path / "run/secrets/token").write_text(made.stdout)
        tokens = {"OUTRIGGER_SECURITY_TOKEN_FILE": "/run/secrets/tokens.yaml", "OUTRIGGER_TOKEN_FILE": "/run/secrets/token"}
        self.environment = {**dict(variable.split("=", 1) for variable in process["env"]), **ENVIRONMENT, **tokens}


class Package(Installation):
    """The package where systemd is not installed. It is started as the package's message says."""

    name, binary, data = "package", "/usr/bin/outrigger", "/var/lib/outrigger"
    arguments = ["--config", CONFIGURATION]
    edit = "# Edited by the administrator.\n"
    # What dpkg and useradd write for any package with a user.
    bookkeeping = ["/var/lib/dpkg/status", "/var/lib/dpkg/status-old", "/var/log/dpkg.log", "/etc/.pwd.lock"] + [
        f"/etc/{name}{backup}" for name in ["passwd", "group", "shadow", "gshadow"] for backup in ["", "-"]
    ]

    def install(self, release):
        self.download_and_check(release, release.package)
        self.run_documented(release, "docs/install.md", "sudo dpkg")
        require(self.root.as_root("dpkg", "--verify", "outrigger") == "", "the package's checksums are wrong")
        self.user = tuple(int(self.root.as_root("id", option, "outrigger")) for option in ["-u", "-g"])
        self.root.keep_writable(self.data)
        with (self.root.path / CONFIGURATION[1:]).open("a") as configuration:
            configuration.write(self.edit)

    def upgrade(self, release):
        said = self.root.as_root("dpkg", "--install", self.download(release.package))
        require((self.root.path / CONFIGURATION[1:]).read_text().endswith(self.edit), "the upgrade replaced the configuration")
        return said

    def remove(self):
        self.stop()
        # As a mount, the folder could not be deleted even by a wrong script.
        run("umount", self.root.path / self.data[1:])
        self.purge()

    def purge(self):
        said = self.root.as_root("dpkg", "--purge", "outrigger")
        require(f"{self.data} and its user are kept" in said, f"the purge does not say that it keeps the data:\n{said}")
        require("Package: outrigger\n" not in (self.root.path / "var/lib/dpkg/status").read_text(), "dpkg still knows the package")

    def is_bookkeeping(self, path):
        return path in self.bookkeeping


class Service(Package):
    """The package under a running systemd, which starts, restarts and stops it within the limits of its unit."""

    name = "service"

    def start(self):
        def is_ready():
            state = self.property("ActiveState")
            require(state == "active", f"the service is {state}:\n{self.root.as_root('journalctl', '-u', 'outrigger', '-n', '30')}")
            return steps.is_ready()

        wait_until(is_ready, "the service")
        require(self.property("UnitFileState") == "enabled", "the service would not start at boot")

    def property(self, name):
        return self.root.as_root("systemctl", "show", "--value", f"--property={name}", "outrigger").strip()

    def process_id(self):
        """Its number in the proof's namespace, which is not the one that systemd knows."""
        return int(run("pgrep", "--uid", self.user[0], "--exact", "outrigger"))

    def kill_and_upgrade(self, newer, load):
        os.kill(self.process_id(), signal.SIGKILL)
        wait_until(lambda: self.property("NRestarts") == "1" and steps.is_ready(), "systemd to restart it")
        load.wait_for_more()
        old = self.process_id()
        require("did not start" not in self.upgrade(newer), "the upgrade reports a failed start")
        self.start()
        require(self.process_id() != old, "the upgrade did not restart the service")

    def go_back(self, older):
        said = self.upgrade(older)
        require("did not start" in said, f"the package does not say that the service is down:\n{said}")
        require(self.property("ExecMainStatus") == str(EXIT_REFUSED), "no refusal of newer data")
        variables = self.root.path / "etc/default/outrigger"
        variables.write_text("OUTRIGGER_ALLOW_DOWNGRADE=true\n")
        self.root.as_root("systemctl", "restart", "outrigger")
        self.start()
        variables.unlink()

    def remove(self):
        run("umount", self.root.path / self.data[1:])
        self.purge()

    def is_bookkeeping(self, path):
        return super().is_bookkeeping(path) or path.startswith("/var/log/journal/")
