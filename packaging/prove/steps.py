"""What a user does with a running Outrigger: the demo, the README's commands, and steady sending."""

import http.client
import itertools
import json
import re
import threading
import time
from collections import Counter
from pathlib import Path

from isolation import DEADLINE_SECONDS, require, wait_until

TOPIC = "/api/v1/queue/topics/proof"
SENDERS_OF_A_KIND = 3
RECORDS_IN_A_REQUEST = 20
# How many further requests of each kind are acknowledged before the next step.
REQUESTS_IN_A_STEP = 300


def ask(port, path, body=None):
    """Returns the answer's text, or None unless it is a success."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=DEADLINE_SECONDS)
    try:
        text = None if body is None else json.dumps(body)
        connection.request("GET" if body is None else "POST", path, text, {"content-type": "application/json"})
        answer = connection.getresponse()
        text = answer.read().decode()
        return text if answer.status < 300 else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        connection.close()


def is_ready():
    return ask(7070, "/readyz") is not None


def require_confined(process):
    """Fails unless the process is an ordinary user's, without capabilities, on a read-only root."""
    status = dict(line.split(":\t", 1) for line in Path(f"/proc/{process}/status").read_text().splitlines())
    require("0" not in status["Uid"].split() and int(status["CapEff"], 16) == 0, f"it runs with privileges: {status}")
    mounts = [line.split() for line in Path(f"/proc/{process}/mountinfo").read_text().splitlines()]
    require([mount[5] for mount in mounts if mount[4] == "/"][-1].startswith("ro,"), "its root is writable")


def require_version(installation, version):
    """Asks the file that is running, which need not be the one that is installed."""
    installed = installation.client(installation.binary, "--version").strip()
    require(installed == f"outrigger {version}", f"{installed} is installed, not {version}")
    mapped = Path(f"/proc/{installation.process_id()}/maps").read_text()
    require(f"{installation.binary}\n" in mapped, "the process does not run the installed file")


def demo_findings(installation):
    installation.client(installation.binary, "demo", "--once")
    wait_for_findings(installation)


def wait_for_findings(installation):
    wait_until(lambda: "payment" in installation.client(installation.binary, "findings"), "the demo's findings")


def demo_and_stop(installation):
    installation.start()
    require_confined(installation.process_id())
    demo_findings(installation)
    installation.stop()


def readme(installation, text):
    """Runs the `sh` blocks and compares the `text` blocks below them, by the rules of tests/src/pages.rs. Returns their number."""
    blocks = re.findall(r"^```sh\n(?!cargo)(.*?)^```\n(?:\n*```text\n(.*?)^```)?", text, re.MULTILINE | re.DOTALL)
    require(blocks, "the README has no commands")
    for script, wanted in blocks:
        printed = installation.client("bash", "-e", "-o", "pipefail", "-c", script)
        lines = iter(printed.splitlines())
        for line in wanted.splitlines():
            pattern = ".*".join(map(re.escape, line.rstrip().split("…")))
            require(any(re.fullmatch(pattern, one.rstrip()) for one in lines), f"{script}printed no `{line}`:\n{printed}")
    return len(blocks)


class Load:
    """Sends log records and messages without pause, through kills and restarts, and notes which were acknowledged."""

    def __init__(self):
        self.numbers, self.stopping = itertools.count(), threading.Event()
        self.requests, self.messages = [], []
        kinds = [(self.send_records, self.requests), (self.send_message, self.messages)] * SENDERS_OF_A_KIND
        self.threads = [threading.Thread(target=self.keep_sending, args=kind, daemon=True) for kind in kinds]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def keep_sending(self, send, acknowledged):
        while not self.stopping.is_set():
            number = next(self.numbers)
            if send(number):
                acknowledged.append(number)
            else:
                time.sleep(0.05)

    @staticmethod
    def bodies(request):
        return [f"record {request} {index}" for index in range(RECORDS_IN_A_REQUEST)]

    def send_records(self, number):
        resource = {"attributes": [{"key": "service.name", "value": {"stringValue": "proof"}}]}
        records = [{"body": {"stringValue": body}} for body in self.bodies(number)]
        return ask(4318, "/v1/logs", {"resourceLogs": [{"resource": resource, "scopeLogs": [{"logRecords": records}]}]}) == "{}"

    def send_message(self, number):
        return ask(7072, f"{TOPIC}/messages", {"number": number}) is not None

    def wait_for_more(self):
        requests, messages = len(self.requests) + REQUESTS_IN_A_STEP, len(self.messages) + REQUESTS_IN_A_STEP
        wait_until(lambda: len(self.requests) >= requests and len(self.messages) >= messages, "acknowledgements")

    def require_all_found(self):
        """Fails unless everything acknowledged is there exactly once. Returns a sentence with the counts."""
        # The last record is searchable a moment after its acknowledgement, and all earlier ones before it.
        last = next(self.numbers)
        wait_until(lambda: self.send_records(last), "a last request")
        self.requests.append(last)
        records = Counter()

        def has_last():
            lines = (ask(7070, "/api/v1/logs/export?q=service%3Dproof&since=1d&format=ndjson") or "").splitlines()
            records.clear()
            records.update(json.loads(line).get("body") for line in lines)
            return self.bodies(last)[-1] in records

        wait_until(has_last, "the last record")
        wrong = [body for request in self.requests for body in self.bodies(request) if records[body] != 1]
        require(not wrong, f"{len(wrong)} acknowledged records are lost or doubled, such as {wrong[:3]}")

        messages, pull = Counter(), f"{TOPIC}/subscriptions/proof"
        while pulled := json.loads(ask(7072, f"{pull}/pull", {"max_messages": 100, "lease_ms": 600_000}))["messages"]:
            messages.update(message["data"]["number"] for message in pulled)
            ask(7072, f"{pull}/settle", [{"receipt": message["receipt"], "action": "ack"} for message in pulled])
        wrong = [number for number in self.messages if messages[number] != 1]
        require(not wrong, f"{len(wrong)} acknowledged messages are lost or doubled, such as {wrong[:3]}")
        return f"all {len(self.requests) * RECORDS_IN_A_REQUEST} acknowledged records and {len(self.messages)} messages were found"
