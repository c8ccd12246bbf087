"""Runs real programs and the test suites of others against the cache, and writes the results into docs/reference/redis-compatibility.md.

A NAME is a program, a suite, `programs`, `suites` or `commands`; without one, everything runs. Each run gets fresh servers and a
folder of its own, which keeps its logs. The tables are written by a run without names and sides, or with --write; cells that were
not measured keep their text. The judge fails when a program works on redis-server and not through the cache-proxy or on the embedded
cache, or when a suite passes fewer tests through the cache-proxy (but see NOT_THROUGH_A_PROXY).

The scenarios are in judge/, one file for each language. Start at `main`.
"""

import argparse
import concurrent.futures
import contextlib
import hashlib
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent / "judge"
DOCS = HERE.parents[3] / "docs/reference/redis-compatibility.md"
PLACE = pathlib.Path(os.environ.get("OUTRIGGER_REAL_INPUT", HERE.parents[3] / "target/real-input")).absolute() / "judge"

SIDES = {"redis": "redis-server", "proxy": "proxy mode", "cluster": "proxy mode, cluster", "embedded": "embedded"}
PROGRAM_SECONDS, SUITE_SECONDS, INSTALL_SECONDS = 120, 900, 1800

# What install.sh knows: the files whose change calls for a new installation, and the command that runs a program.
PARTS = {
    "python": (["requirements.txt"], [PLACE / "python/venv/bin/python", HERE / "programs.py"]),
    "arq": (["requirements-arq.txt"], [PLACE / "arq/venv/bin/python", HERE / "programs.py"]),
    "node": (["package-lock.json"], ["node", HERE / "programs.js"]),
    "go": (["go.mod", "programs.go"], [PLACE / "go/programs"]),
    "java": (["pom.xml", "Programs.java"], ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{PLACE}/java:{PLACE}/java/lib/*", "Programs"]),
    "ruby": ([], ["ruby", HERE / "programs.rb"]),
    "php": ([], ["php", HERE / "programs.php"]),
    "redis-py-tests": (["requirements-tests.txt"], None),
    "redis-tests": (["settings.tcl", "install.sh"], None),
}
LANGUAGES = {"python": "Python", "arq": "Python", "node": "Node", "go": "Go", "java": "Java", "ruby": "Ruby", "php": "PHP"}

KINDS = {
    "job queue": {
        "python": "celery rq huey dramatiq kombu", "arq": "arq", "node": "bullmq bull bee-queue", "go": "asynq", "ruby": "sidekiq",
        "php": "laravel-queue", "java": "redisson-queue",
    },
    "lock": {"python": "redis-py-lock django-redis pottery", "node": "redlock", "go": "redsync", "php": "laravel-lock", "java": "redisson-lock"},
    "rate limit": {
        "python": "flask-limiter", "node": "rate-limiter-flexible rate-limit-redis", "go": "redis_rate", "php": "laravel-throttle",
        "java": "redisson-limiter",
    },
    "cache": {"python": "django-cache", "node": "keyv", "php": "laravel-cache", "java": "spring-cache redisson-bucket redisson-map-cache"},
    "session": {"python": "flask-session", "node": "connect-redis", "php": "php-session"},
    "client-side cache": {"python": "redis-py-client-cache", "node": "node-redis-client-cache", "go": "rueidis"},
    "broadcast": {"node": "socket.io socket.io-streams"},
    "client": {
        "python": "redis-py redis-py-streams valkey-glide", "node": "ioredis ioredis-scripts node-redis",
        "go": "go-redis go-redis-scripts redigo", "ruby": "redis-rb", "php": "phpredis predis", "java": "jedis lettuce",
    },
}  # fmt: skip
PROGRAMS = {name: (kind, part) for kind, parts in KINDS.items() for part, names in parts.items() for name in names.split()}

REDIS_PY_FILES = "commands pipeline pubsub lock scripting encoding monitor hash function cache connection connection_pool".split()
# Tests for servers that are not here: modules, clusters, replicas, TLS.
REDIS_PY_LEFT_OUT = "redismod onlycluster ssl replica cp_integration multidb_integration experimental".split()
REDIS_FILES = """type/string type/incr type/list type/list-3 type/set type/zset type/hash type/stream type/stream-cgroups keyspace scan
    expire sort dump multi scripting pubsub tracking protocol quit other introspection introspection-2 info-command slowlog
    latency-monitor pause functions geo bitops bitfield hyperloglog""".split()
# Tests of the insides of Redis.
REDIS_LEFT_OUT = "-needs:debug -needs:repl -needs:save -needs:pfdebug -needs:config-maxmemory -slow"
# Tests that would take the rest of their file with them.
REDIS_SKIPPED = [
    "tracking table key eviction|evacuate enough keys",  # wait for the effect of a setting that the embedded cache lacks
    "Tracking only occurs for scripts",  # waits for the keys that a script declares; the embedded cache tracks those that it reads
    "command stats for MULTI",  # stays in its transaction when GEOADD is refused
    "BRPOPLPUSH with multiple blocked clients",  # expects requests of three connections to run in the order they were sent
]
# Files with tests that cannot pass through the cache-proxy; the docs say why.
NOT_THROUGH_A_PROXY = ["unit/introspection", "unit/latency-monitor", "unit/pause", "unit/functions"]
SUITES = {"redis-py-tests": "redis-py-tests"} | {f"unit/{name}": "redis-tests" for name in REDIS_FILES}

ports_taken = set()
is_interrupted = threading.Event()


def free_port():
    while True:
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", 0))
            port = listener.getsockname()[1]
        if port not in ports_taken:
            ports_taken.add(port)
            return port


def ask(port, *words):
    """The reply to one command, as redis-cli prints it."""
    return subprocess.run(["redis-cli", "-p", str(port), *map(str, words)], capture_output=True, text=True, timeout=30).stdout


def first_line(port, *words):
    """The first line of the reply to one command; empty if the server is not there, or the command blocks."""
    request = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 5) as connection:
        connection.sendall(request.encode())
        return connection.makefile(errors="replace").readline().strip()
    return ""


def until(what, is_done):
    deadline = time.monotonic() + 60
    while not is_done():
        if time.monotonic() > deadline:
            raise TimeoutError(what)
        time.sleep(0.1)


class Run(contextlib.ExitStack):
    """A folder and the processes in it. Leaving it ends them, with their children."""

    def __init__(self, folder):
        super().__init__()
        self.folder = folder

    def start(self, log, command, **more):
        with open(self.folder / f"{log}.log", "wb") as file:
            settings = {"cwd": self.folder, "stdin": subprocess.DEVNULL, "stdout": file, "stderr": file} | more
            process = subprocess.Popen(list(map(str, command)), start_new_session=True, **settings)
        self.callback(self.end, process)
        return process

    def end(self, process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def finish(self, command, seconds, **more):
        """The exit code, or None after `seconds`; and what was printed."""
        process, deadline = self.start("output", command, **more), time.monotonic() + seconds
        while process.poll() is None and time.monotonic() < deadline and not is_interrupted.wait(0.1):
            pass
        return process.poll(), (self.folder / "output.log").read_text(errors="replace").replace("\0", " ")

    def server(self, log, command, port):
        self.start(log, command)
        until(f"{command[0]} does not start; see {self.folder}/{log}.log", lambda: first_line(port, "ping") == "+PONG")
        return port

    def redis(self, *settings):
        port = free_port()
        return self.server(f"redis-{port}", ["redis-server", "--port", port, "--save", "", "--enable-debug-command", "yes", *settings], port)

    def cluster(self):
        buses = [free_port() for _ in range(3)]
        ports = [self.redis("--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-config-file", f"{bus}.conf") for bus in buses]
        for place, port in enumerate(ports):
            ask(port, "cluster", "addslotsrange", 16384 * place // 3, 16384 * (place + 1) // 3 - 1)
            ask(port, "cluster", "meet", "127.0.0.1", ports[place - 1], buses[place - 1])
        time.sleep(2)
        until("the cluster does not form", lambda: all("cluster_state:ok" in ask(port, "cluster", "info") for port in ports))
        return ports[0]

    def side(self, side, outrigger):
        """Starts the servers of a side, and returns the port for clients."""
        if side == "redis":
            return self.redis()
        port = free_port()
        lines = ["data_dir: data", "cache:", f'  resp: {{ listen: "127.0.0.1:{port}" }}', f'  http: {{ listen: "127.0.0.1:{free_port()}" }}']
        if side != "embedded":
            lines.append(f'  backend: {{ url: "redis://127.0.0.1:{self.cluster() if side == "cluster" else self.redis()}" }}')
        (self.folder / "outrigger.yaml").write_text("\n".join(lines) + "\n")
        return self.server("outrigger", [outrigger, "cache-proxy", "--config", "outrigger.yaml"], port)


def fresh(*names):
    folder = PLACE.joinpath("runs", *names)
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    return Run(folder)


def install(part):
    """Installs a part unless that was done with the same lists. Tells whether it is there."""
    folder, lists = PLACE / part, PARTS[part][0]
    wanted = hashlib.sha256(b"".join((HERE / name).read_bytes() for name in lists)).hexdigest()
    if lists and (folder / wanted).exists():
        return True
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    with Run(folder) as run:
        code, _ = run.finish(["sh", HERE / "install.sh", part], INSTALL_SECONDS)
    if code == 0:
        (folder / wanted).touch()
    else:
        print(f"{part} cannot be installed; see {folder}/output.log", flush=True)
    return code == 0


def run_program(run, name, port):
    """Its cell in the table, and why it fails."""
    environment = os.environ | {"CACHE_PORT": str(port), "NODE_PATH": f"{PLACE}/node/node_modules", "PYTHONPYCACHEPREFIX": f"{PLACE}/pyc"}
    code, output = run.finish([*PARTS[PROGRAMS[name][1]][1], name], PROGRAM_SECONDS, env=environment)
    if code == 0:
        return "works", ""
    errors = [line.strip() for line in output.splitlines() if re.search(r"(Error|Exception|^error)\b.*: |timed out", line)]
    why = "it did not end in time" if code is None else errors[-1][:240] if errors else f"exit code {code}"
    return "**fails**", f"{why}; see {run.folder}/output.log"


def run_suite(run, name, port):
    """Its cell in the table: passed / failed."""
    source = PLACE / SUITES[name] / "source"
    if name == "redis-py-tests":
        command = [source.parent / "venv/bin/python", "-m", "pytest", "-v", "--tb=line", "--timeout=60", "-o", "timeout_func_only=true"]
        command += ["--redis-url", f"redis://127.0.0.1:{port}/9", "-m", " and ".join(f"not {mark}" for mark in REDIS_PY_LEFT_OUT)]
        code, output = run.finish(command + [f"tests/test_{file}.py" for file in REDIS_PY_FILES], SUITE_SECONDS, cwd=source)
        passed, failed, has_ended = r"^tests/.* PASSED", r"^tests/.* (?:FAILED|ERROR)", code in (0, 1)
    else:
        # The suite empties tests/tmp, so each run has a copy. It listens just below `baseport`, and probes 10,000 above it.
        shutil.copytree(source / "tests", run.folder / "tests")
        command = ["tclsh", "tests/test_helper.tcl", "--host", "127.0.0.1", "--port", port, "--baseport", 2000 + port % 7000, "--single", name]
        command += ["--durable", "--ignore-encoding", "--ignore-digest", "--no-latency", "--timeout", 60, "--tags", REDIS_LEFT_OUT]
        command += ["--skiptest", "/" + "|".join(REDIS_SKIPPED)]
        _, output = run.finish(command, SUITE_SECONDS, env=os.environ | {"TERM": "dumb"})
        # An error outside a test has no name, and skips the rest of its block.
        passed, failed = r"^\[ok\]", r"^\[err\]: .* in tests/"
        has_ended = "1/1 done" in output and len(re.findall(failed, output, re.M)) == len(re.findall(r"^\[err\]", output, re.M))
    passed, failed = (len(re.findall(pattern, output, re.M)) for pattern in (passed, failed))
    return f"{passed} / {failed}{'' if has_ended else ' †'}", "" if has_ended and not failed else f"see {run.folder}/output.log"


def measure(name, side, outrigger):
    with fresh(side, name) as run:
        try:
            cell, why = (run_program if name in PROGRAMS else run_suite)(run, name, run.side(side, outrigger))
        except (TimeoutError, subprocess.TimeoutExpired) as error:
            cell, why = "not run", str(error)
    print(f"{name:26} {side:9} {cell.strip('*'):10} {why}".rstrip(), flush=True)
    return cell


def commands(outrigger):
    """The table of commands: the embedded cache is sent each of its own list and of redis-server's, with their subcommands."""
    with fresh("commands") as run:
        redis, embedded = run.redis(), run.side("embedded", outrigger)
        names = {name for port in (redis, embedded) for name in ask(port, "command", "list").split()}
        rows = {}
        for name in sorted(names - {name.split("|")[0] for name in names if "|" in name}):
            words = name.split("|")
            about = (ask(redis, "command", "info", name) + ask(embedded, "command", "info", name)).split()
            arity = about[1] if about else 0
            # No command accepts -1 as a timeout.
            reply = first_line(embedded, *words, *["-1"] * (abs(int(arity)) - len(words)))
            is_refused = re.match(r"-UNSUPPORTED|-ERR unknown (sub)?command|-ERR This instance has cluster support disabled", reply)
            about = ask(embedded, "command", "docs", words[0]).split()
            group = about[about.index("group") + 1] if "group" in about else "admin"
            rows.setdefault(group, ({}, {}))[bool(is_refused)].setdefault(words[0].upper(), []).extend(words[1:])

    def cell(names, others):
        return ", ".join(f"`{name}`" + (f" ({', '.join(subs)})" if name in others else "") for name, subs in names.items())

    return table(["group", "supported", "refused"], [[group, cell(has, lacks), cell(lacks, has)] for group, (has, lacks) in sorted(rows.items())])


def table(head, rows):
    return "".join(f"| {' | '.join(row)} |\n" for row in [head, ["---"] * len(head), *rows])


def between(marker):
    return re.compile(f"(?<=<!-- judge: {marker} -->\n).*?(?=<!-- judge: end -->)", re.S)


def documented(marker, sides):
    """The cells that the docs hold, by name and side."""
    rows = [line.strip("| ").split(" | ") for line in between(marker).search(DOCS.read_text())[0].splitlines()]
    return {(row[0], side): cell for row in rows for side, cell in zip(sides, row[-len(sides) :])}


def interrupt(*_):
    """Only the first signal counts: another would end the judge before it has ended its servers."""
    if not is_interrupted.is_set():
        is_interrupted.set()
        sys.exit("interrupted")


def main():
    parser = argparse.ArgumentParser(prog="cargo xtask judge cache", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--binary", required=True, type=os.path.abspath, help="the outrigger to judge")
    parser.add_argument("--side", action="append", choices=SIDES, help="only this side; may be repeated")
    parser.add_argument("--jobs", type=int, default=4, help="runs at a time")
    parser.add_argument("--write", action="store_true", help="write the results into the docs")
    asked = parser.parse_intermixed_args()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, interrupt)
    groups = {"programs": list(PROGRAMS), "suites": list(SUITES), "commands": []}
    names = [name for word in asked.names or groups for name in groups.get(word, [word])]
    part_of = {name: part for name, (_, part) in PROGRAMS.items()} | SUITES
    if unknown := [name for name in names if name not in part_of]:
        parser.error(f"there is no {unknown[0]}; the names are {' '.join([*groups, *part_of])}")

    # The suites use several databases and keys of any slot.
    suite_sides = [side for side in SIDES if side != "cluster"]
    runs = [(name, side) for name in names for side in (SIDES if name in PROGRAMS else suite_sides) if side in (asked.side or SIDES)]
    is_installed = {part: install(part) for part in dict.fromkeys(part_of[name] for name, _ in runs)}
    pool = concurrent.futures.ThreadPoolExecutor(asked.jobs)
    try:
        measured = dict(zip(runs, pool.map(lambda run: measure(*run, asked.binary) if is_installed[part_of[run[0]]] else "not run", runs)))
    finally:
        is_interrupted.set()
        pool.shutdown(cancel_futures=True)

    cells = documented("programs", list(SIDES)) | documented("suites", suite_sides) | measured

    def row(name, sides):
        return [cells.get((name, side), "not run") for side in sides]

    def passed(name, side):
        cell = cells.get((name, side), "")
        return int(cell.split()[0]) if cell[:1].isdigit() else int(cell == "works")

    def totals(names, sides):
        return [f"**{sum(passed(name, side) for name in names):,}**" for side in sides]

    programs = [[name, kind, LANGUAGES[part], *row(name, SIDES)] for name, (kind, part) in PROGRAMS.items()]
    suites = [[name, *row(name, suite_sides)] for name in SUITES]
    tables = {
        "programs": table(["program", "kind", "language", *SIDES.values()], [[f"**all {len(PROGRAMS)}**", "", "", *totals(PROGRAMS, SIDES)], *programs]),
        "suites": table(["suite", *map(SIDES.get, suite_sides)], [["**total passed**", *totals(SUITES, suite_sides)], *suites]),
    }
    if "commands" in (asked.names or groups):
        tables["commands"] = commands(asked.binary)
        print(tables["commands"])
    for side in SIDES:
        if ran := [cell for (name, of), cell in measured.items() if of == side and name in PROGRAMS]:
            print(f"{SIDES[side]}: {ran.count('works')} of {len(ran)} programs work")
    if asked.write or not (asked.names or asked.side):
        text = DOCS.read_text()
        for marker, new in tables.items():
            text = between(marker).sub(lambda _: new, text, count=1)
        DOCS.write_text(text)

    judged = [(name, side) for name, side in runs if side == "proxy" or (side == "embedded" and name in PROGRAMS)]
    judged = [(name, side) for name, side in judged if name not in NOT_THROUGH_A_PROXY]
    if worse := [f"{name} ({side})" for name, side in judged if passed(name, side) < passed(name, "redis")]:
        sys.exit(f"worse than on redis-server: {', '.join(worse)}")


main()
