"""Compares the notifications of a run with what really happened.

Usage: judge.py TRUTH_JSON WEBHOOKS_JSONL

Each line of WEBHOOKS_JSONL is a webhook body with the added key `received`, in Unix seconds. Without that key, an alert counts as
received at its `startsAt`, or at its `endsAt` if it is resolved. Each fault needs an incident of its own.
"""

import json
import math
import re
import sys
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

FAULTS_PER_MISTAKE = 14
OPENINGS_PER_FAULT_MAX = 1.2
SHARE_TOLERANCE = 0.15
# All times are in seconds.
START_TOLERANCE = 30
NOTIFIED_WITHIN = 60  # After the end of the fault.
RESOLVED_WITHIN = 300
EXPORT_DELAY = 5


@dataclass
class Expected:
    suspect: str
    words: str  # Searched in the summary and the description, in any case.
    outcome: str = ""  # What the harmed users get. If set, the notification must state their share.
    onset: int = 0  # How much later than its injection the fault may be said to start.
    other_share: float | None = None  # A share that is also true: all requests to the bad version fail.


EXPECTED = {
    "exception": Expected("orders", r"NullPointerException", "NullPointerException"),
    "other-exception": Expected("orders", r"DateTimeParseException", "DateTimeParseException"),
    "pool-exhausted": Expected("orders", r"pool|Connection is not available", "CannotGetJdbcConnectionException"),
    "bad-release": Expected("orders", r"1\.5\.0", "NumberFormatException", other_share=1),
    "heap-leak": Expected("orders", r"heap|memory", onset=60),
    "instance-killed": Expected("orders", r"1 of 2|instance.*(stopped|lost|killed)"),
    "table-lock": Expected("inventory", r"not (answer|respond)|no (answer|response)|hang|time.{0,2}out|UPDATE", "ResourceAccessException"),
    "cache-flush": Expected("orders", r"reviews|hit rate"),
    "leases-expire": Expected("shipping", r"\blease"),
    "poison-message": Expected("shipping", r"dead.letter"),
    "consumer-stops": Expected("shipping", r"waiting|backlog|no messages"),
    "go-panic": Expected("inventory", r"panic|nil map", "ResourceAccessException"),
    "slow-statement": Expected("orders", r"(SELECT|FROM).*invoices"),
    "inventory-down": Expected("inventory", r"refused|ConnectException|\bdown|stopped|not (answer|respond)|unreachable", "ResourceAccessException"),
}


@dataclass
class Notification:
    received: float
    service: str
    summary: str
    text: str


@dataclass(eq=False)
class Incident:
    """The notifications from one opening to its resolution. A reopening is another Incident."""

    notifications: list = field(default_factory=list)
    firing: set = field(default_factory=set)  # Label sets: a change of severity is another alert of the same incident.
    resolved: float = math.inf

    @property
    def opening(self):
        return self.notifications[0]


@dataclass
class Verdict:
    fault: str
    incident: Incident
    notification: Notification
    misses: dict

    def rank(self):
        """Orders the incidents that may belong to a fault, the likeliest first."""
        return ("cause" in self.misses, "suspect" in self.misses, len(self.misses), self.notification.received)


def parse_time(text):
    return datetime.fromisoformat(text).timestamp()


def read_alerts(path):
    """Yields the time and the alert of each notification about an incident."""
    # The receiver may still be writing the last line.
    for line in path.read_text().split("\n")[:-1]:
        body = json.loads(line)
        for alert in sorted(body["alerts"], key=lambda alert: alert["status"] == "resolved"):
            if alert["labels"]["alertname"] == "Incident":
                own_time = "startsAt" if alert["status"] == "firing" else "endsAt"
                yield body.get("received") or parse_time(alert[own_time]), alert


def read_incidents(path):
    incidents = []
    open_by_id = {}
    for received, alert in read_alerts(path):
        labels = alert["labels"]
        label_set = frozenset(labels.items())
        incident = open_by_id.get(labels["incident"])
        if alert["status"] == "firing":
            if not incident:
                incident = Incident()
                incidents.append(incident)
                open_by_id[labels["incident"]] = incident
            summary = alert["annotations"]["summary"]
            text = f"{summary}\n{alert['annotations']['description']}"
            incident.notifications.append(Notification(received, labels.get("service", ""), summary, text))
            incident.firing.add(label_set)
        elif incident:
            incident.firing.discard(label_set)
            if not incident.firing:
                incident.resolved = received
                del open_by_id[labels["incident"]]
    return incidents


def true_share(requests, outcome, start, end):
    """Returns the share of requests with this outcome, on the routes that had it."""
    # nginx answers 502 or 504 for a hung instance, and no span shows those requests.
    served = [(route, result) for time, route, result, _ in requests if start <= time <= end and result not in ("502", "504")]
    harmed = [route for route, result in served if outcome in result]
    total = sum(route in harmed for route, _ in served)
    return len(harmed) / max(total, 1)


def find_misses(fault, incident, notification, requests):
    """Returns what is wrong if this notification is taken to be about this fault."""
    expected = EXPECTED[fault["name"]]
    misses = {}
    if incident.opening.service != expected.suspect:
        misses["suspect"] = f"{incident.opening.service}, not {expected.suspect}"
    if not re.search(expected.words, notification.text, re.IGNORECASE):
        misses["cause"] = f"no /{expected.words}/"

    if expected.outcome:
        share = true_share(requests, expected.outcome, fault["start"], min(fault["end"], notification.received - EXPORT_DELAY))
        stated = re.search(r"([\d.]+) ?%", notification.text)
        accepted = [share, expected.other_share or share]
        if not stated or all(abs(float(stated[1]) / 100 - value) > SHARE_TOLERANCE for value in accepted):
            misses["share"] = f"{stated[0] if stated else 'not stated'}, really {share:.0%}"

    since = re.search(r"\d{4}-\d\d-\d\dT[\d:.]+Z", notification.text)
    late = parse_time(since[0]) - fault["start"] if since else math.inf
    if not -START_TOLERANCE <= late <= START_TOLERANCE + expected.onset:
        misses["start"] = f"{late:+.0f} s" if since else "not stated"

    after = incident.resolved - fault["end"]
    if not -START_TOLERANCE <= after <= RESOLVED_WITHIN:
        misses["resolution"] = "none" if after == math.inf else f"{after:+.0f} s"
    return misses


def match_incidents(faults, incidents, requests):
    """Gives each fault the best incident that opened in its time. An update may add the cause, but the opening must name the suspect."""
    candidates = []
    for fault in faults:
        for incident in incidents:
            for notification in incident.notifications:
                if fault["start"] <= incident.opening.received and notification.received <= fault["end"] + NOTIFIED_WITHIN:
                    candidates.append(Verdict(fault["name"], incident, notification, find_misses(fault, incident, notification, requests)))
    verdicts = {}
    for candidate in sorted(candidates, key=Verdict.rank):
        is_taken = any(verdict.incident is candidate.incident for verdict in verdicts.values())
        is_unrelated = "suspect" in candidate.misses and "cause" in candidate.misses
        if not is_taken and not is_unrelated:
            verdicts.setdefault(candidate.fault, candidate)
    return verdicts


def print_table(faults, verdicts, origin):
    print(f"\n{'fault':17}{'start':>6}{'end':>6}{'delay':>7}{'resolved':>10}  verdict  (times in seconds)")
    for fault in faults:
        row = f"{fault['name']:17}{fault['start'] - origin:6.0f}{fault['end'] - origin:6.0f}"
        verdict = verdicts.get(fault["name"])
        if not verdict:
            print(f"{row}{'-':>7}{'-':>10}  MISSED")
            continue
        delay = verdict.incident.opening.received - fault["start"]
        resolved = verdict.incident.resolved - fault["end"]
        print(f"{row}{delay:7.0f}{resolved:10.0f}  {'WRONG' if verdict.misses else 'right':9}{verdict.notification.summary}")
        for topic, miss in verdict.misses.items():
            print(f"{'':57}- {topic}: {miss}")


def evaluate(truth_path, webhooks_path):
    """Prints the result, and returns the exit code."""
    truth = json.loads(truth_path.read_text())
    # A run that is still going has faults without an end.
    faults = [fault | {"end": fault["end"] or truth["end"]} for fault in truth["faults"]]
    incidents = read_incidents(webhooks_path)
    verdicts = match_incidents(faults, incidents, truth["requests"])
    print_table(faults, verdicts, truth["start"])

    false_alarms = 0
    for incident in incidents:
        if any(verdict.incident is incident for verdict in verdicts.values()):
            continue
        opened = incident.opening.received
        is_calm = not any(fault["start"] <= opened <= fault["end"] + NOTIFIED_WITHIN for fault in faults)
        false_alarms += is_calm
        print(f"{'FALSE ALARM' if is_calm else 'extra':17}{opened - truth['start']:6.0f}  {incident.opening.summary}")

    right = sum(not verdict.misses for verdict in verdicts.values())
    right_min = max(1, len(faults) - len(faults) // FAULTS_PER_MISTAKE)
    openings = len(incidents) / max(1, len(faults))
    unresolved = sum(bool(incident.firing) for incident in incidents)
    print(f"\nright: {right} of {len(faults)} (at least {right_min})")
    print(f"openings per fault: {openings:.2f} (at most {OPENINGS_PER_FAULT_MAX})")
    print(f"openings in calm time, the rollout or the scale-down: {false_alarms} (none allowed)")
    print(f"incidents still open: {unresolved} (none allowed)")
    has_passed = right >= right_min and openings <= OPENINGS_PER_FAULT_MAX and not false_alarms and not unresolved
    return 0 if has_passed else 1


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    sys.exit(evaluate(Path(sys.argv[1]), Path(sys.argv[2])))
