"""Installs, uses, upgrades and removes a release on bare systems. `cargo xtask release prove` runs this file as root.

Everything runs in namespaces of its own, so the machine's ports, mounts and processes are untouched. Start at `PLACES`.
"""

import argparse
import functools
import os
import shutil
import subprocess
import time
from pathlib import Path

import installations
import isolation
import roots
import steps
from isolation import require, run

DEBIAN_NAMES = {"x86_64": "amd64", "aarch64": "arm64"}
# What qemu emulates for a foreign architecture. By default it has every extension, which would hide a need for one.
OLDEST_PROCESSORS = {"x86_64": "qemu64", "aarch64": "cortex-a53"}


class Release:
    """The files of one version for one architecture."""

    def __init__(self, folder, architecture):
        run("sha256sum", "--check", "--quiet", "SHA256SUMS", cwd=folder)
        archives = list(folder.glob(f"outrigger-*-linux-{architecture}.tar.xz"))
        require(len(archives) == 1, f"{folder} must hold one archive for {architecture}")
        self.archive, self.version = archives[0], archives[0].name.split("-")[1]
        self.processor, self.architecture = architecture, DEBIAN_NAMES[architecture]
        self.checksums = folder / "SHA256SUMS"
        self.package = folder / f"outrigger_{self.version}_{self.architecture}.deb"
        self.image = folder / f"outrigger-{self.version}.oci.tar"

    @functools.cache
    def member(self, name):
        """Returns the bytes of a file in the archive."""
        path = f"{self.archive.name.removesuffix('.tar.xz')}/{name}"
        return subprocess.run(["tar", "-xOf", self.archive, path], check=True, capture_output=True).stdout


def prove_installation(installation, release, newer):
    """Takes one way of installing from a bare root to the removal."""
    root, name = installation.root, installation.name
    before = root.files()
    begun = time.monotonic()
    installation.install(release)
    installation.start()
    steps.demo_findings(installation)
    print(f"  {name}: {time.monotonic() - begun:.1f} s from the bare root to the demo's findings")
    binary = root.path / installation.binary.lstrip("/")
    require(binary.read_bytes() == release.member("outrigger"), f"the {name} holds another binary than the archive")
    steps.require_confined(installation.process_id())
    print(f"  {name}: {steps.readme(installation, release.member('README.md').decode())} blocks of the README ran")

    with steps.Load() as load:
        load.wait_for_more()
        installation.kill_and_upgrade(newer, load)
        steps.require_version(installation, newer.version)
        load.wait_for_more()
    print(f"  {name}: killed under load, upgraded from {release.version} to {newer.version}; {load.require_all_found()}")

    if newer.version != release.version:
        installation.go_back(release)
        steps.require_version(installation, release.version)
        steps.wait_for_findings(installation)
        print(f"  {name}: {release.version} refused the data of {newer.version}, and used it when told to")

    installation.remove()
    require(subprocess.run(["pgrep", "--exact", "outrigger"], capture_output=True).returncode == 1, "it still runs after its removal")
    after = root.files()
    changed = sorted(path for path in before.keys() | after.keys() if before.get(path) != after.get(path))
    data = [path for path in changed if Path(path).is_relative_to(installation.data)]
    traces = [path for path in changed if path not in data and not installation.is_bookkeeping(path)]
    require(not traces, f"the {name} left traces: {traces}")
    require(len(data) > 3, f"the removal of the {name} deleted the data")
    print(f"  {name}: removed; {len(data)} files and folders of data remain")


def on_debian(base, options, release, newer):
    for kind in [installations.Archive, installations.Package]:
        with roots.overlay(base, options.work / "run") as root:
            prove_installation(kind(root), release, newer)


def under_systemd(base, options, release, newer):
    with roots.overlay(base, options.work / "run") as root, roots.booted(root) as system:
        prove_installation(installations.Service(system), release, newer)


def in_image(_, options, release, newer):
    folder = roots.empty(options.work / "image")
    # umoci unpacks one image, so skopeo first picks it from the index.
    source, layout = f"oci-archive:{release.image}:{release.version}", f"{folder}/layout:picked"
    run("skopeo", "--insecure-policy", "--override-arch", release.architecture, "copy", source, f"oci:{layout}")
    run("umoci", "unpack", "--image", layout, folder / "bundle")
    with roots.overlay(folder / "bundle/rootfs", options.work / "run") as root:
        programs = [path for path in root.files() if Path(path).parent.name in ("bin", "sbin")]
        require(programs == ["/usr/local/bin/outrigger"], f"the image has other programs: {programs}")
        require((root.path / programs[0][1:]).read_bytes() == release.member("outrigger"), "the image has another binary")
        steps.demo_and_stop(installations.Container(root, folder / "bundle/config.json"))
    print("  its entry point ran as its user on a read-only root, and found the demo's incidents")


def on_oldest_glibc(_, options, release, newer):
    with roots.overlay(options.oldest_glibc, options.work / "run") as root:
        steps.demo_and_stop(installations.Unpacked(root, release))
    print(f"  it ran with {next(options.oldest_glibc.glob('lib64/libc-*.so')).name}, and found the demo's incidents")


# For each place: the suite of Debian and the packages beyond its minimum, and the proof. The README needs curl, and the archive xz.
PLACES = {
    "debian-11": (("bullseye", "curl,xz-utils"), on_debian),
    "debian-12": (("bookworm", "curl,xz-utils"), on_debian),
    "systemd": (("bookworm", "curl,systemd"), under_systemd),
    "image": (None, in_image),
    "oldest-glibc": (None, on_oldest_glibc),
}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--arch", required=True, choices=DEBIAN_NAMES)
    for name in ["--release", "--next", "--work"]:
        parser.add_argument(name, required=True, type=Path)
    parser.add_argument("--oldest-glibc", type=Path)
    parser.add_argument("--mirror", required=True, action="append")
    parser.add_argument("--only", action="append", choices=PLACES)
    options = parser.parse_args()
    missing = [program for program in ["debootstrap", "skopeo", "umoci", "ip"] if not shutil.which(program)]
    require(not missing, f"{missing} not found; as root: apt-get install debootstrap skopeo umoci iproute2 qemu-user-static")
    isolation.enter(options.arch)
    roots.ENVIRONMENT["QEMU_CPU"] = OLDEST_PROCESSORS[options.arch]

    places = options.only or list(PLACES)
    if options.arch != os.uname().machine and "systemd" in places:
        print(f"not run: systemd on {options.arch}, because the unit's filter of system calls would apply to qemu")
        places.remove("systemd")
    release, newer = Release(options.release, options.arch), Release(options.next, options.arch)
    if newer.version == release.version:
        print("not run: an upgrade and going back, which need --next; the same version is installed again instead")
    systems = {place: PLACES[place][0] for place in places if PLACES[place][0]}
    bases = {place: roots.bootstrap(options, release.architecture, *system) for place, system in systems.items()}
    isolation.leave_network()
    for place in places:
        print(f"{place}, {options.arch}:")
        PLACES[place][1](bases.get(place), options, release, newer)
    print(f"proven on {options.arch}: {', '.join(places)}")


if __name__ == "__main__":
    main()
