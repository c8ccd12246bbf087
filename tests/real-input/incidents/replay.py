"""Replays labelled incidents into a collector, and prints how often findings name the right service.

Usage: replay.py DATA OTLP_URL WEB_URL [--seed N] [--only TEXT] [--start SECONDS] [--sent FILE] [--save FILE]

DATA is the Nezha data set (Yu and others, ESEC/FSE 2023, github.com/IntelligentDDS/Nezha) as lines of JSON. It has a folder for each
recorded day, with `healthy.jsonl.xz` and a file `HHMM-*.jsonl.xz` for each injected fault. Times are in microseconds.
- The first line has `names` (of pods and spans), `length` and `metrics`, and for a fault `service` and `fault`. A sample of a fault
  is [time, pod, millicores, per cent of the limit, MiB]. Those of the healthy time are listed by pod, with the last three fields.
- Each other line is a trace: [time, spans, logs]. A span is [index of its parent, pod, name, start, duration], and a log record is
  [index of its span, pod, time, level, text]. Pods and names are indexes into `names`. A root's parent is -1, and a missing one -2.

Each fault gets a tenant with 30 minutes of healthy traces,
dealt out at random, and then its own. The last line is JSON with the totals.
OUTRIGGER_TOKEN holds a token that may ingest and query in any tenant.
"""

import argparse
import json
import lzma
import os
import random
import struct
import time
import urllib.error
import urllib.request
from pathlib import Path

SECOND = 1_000_000  # The data counts microseconds.
HEALTHY = 30 * 60 * SECOND
WINDOW = 5 * 60 * SECOND
RECORDS_PER_REQUEST = 8_000
LEVELS = {"DEBUG": 5, "INFO": 9, "WARN": 13, "WARNING": 13, "ERROR": 17}
SQL = ("SELECT", "INSERT", "UPDATE", "DELETE")


def varint(number):
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes(out + bytes([number]))


def field(number, payload):
    return varint(number << 3 | 2) + varint(len(payload)) + payload


def attribute(number, key, text):
    return field(number, field(1, key.encode()) + field(2, field(1, text.encode())))


def service_of(pod):
    return pod.rsplit("-", 2)[0]


def resource(pod):
    return field(1, attribute(1, "service.name", service_of(pod)) + attribute(1, "k8s.pod.name", pod))


def read(path):
    head, *traces = map(json.loads, lzma.open(path, "rt"))
    # These are real outages that have no label.
    return head, [trace for trace in traces if not any("No instances available" in log[4] for log in trace[2])]


def prepared(names, trace):
    """The spans and log records of a trace, as far as they are the same in each copy. The data has no kinds and no statuses."""
    _, spans, logs = trace
    is_server = [parent < 0 or spans[parent][1] != pod for parent, pod, *_ in spans]
    callees = {span[0]: service_of(names[span[1]]) for span, server in zip(spans, is_server) if server and span[0] >= 0}
    failed = set()
    for index in (log[0] for log in logs if "threw exception" in log[4] and log[0] >= 0):
        while not is_server[index]:
            index = spans[index][0]
        failed |= {index, spans[index][0]}
    made = []
    for index, (parent, pod, name, start, duration) in enumerate(spans):
        is_sql = names[name].startswith(SQL)
        kind = 2 if is_server[index] else 3 if index in callees or is_sql else 1
        rest = field(2, struct.pack(">Q", index + 1)) + field(5, names[name].encode()) + bytes([6 << 3, kind])
        rest += field(4, struct.pack(">Q", parent + 1 if parent >= 0 else 1 << 40)) if parent != -1 else b""
        rest += attribute(9, "server.address", callees[index]) if kind == 3 and index in callees else b""
        rest += attribute(9, "db.system", "mysql") if is_sql else b""
        rest += field(15, bytes([3 << 3, 2])) if index in failed else b""
        made.append((names[pod], b"\x12" + varint(len(rest) + 36) + rest + b"\x0a\x10", start, start + duration))
    lines = []
    for span, pod, at, level, text in logs:
        rest = bytes([2 << 3, LEVELS.get(level.upper(), 9)]) + field(5, field(1, text.encode()))
        rest += field(10, struct.pack(">Q", span + 1)) if span >= 0 else b""
        lines.append((names[pod], b"\x12" + varint(len(rest) + 27) + rest + b"\x4a\x10", at if at and abs(at) < 600 * SECOND else 0))
    return made, lines


def requests(timed, chance):
    """OTLP requests for prepared traces, each with its start."""
    span_times, line_time = struct.Struct("<BQBQ").pack, struct.Struct("<BQ").pack
    pending = {"traces": {}, "logs": {}}
    count = 0
    for number, (start, (spans, lines)) in enumerate(timed, 1):
        trace_id = chance.randbytes(16)
        for pod, begun, first, last in spans:
            times = span_times(57, (start + first) * 1000, 65, (start + last) * 1000)
            pending["traces"].setdefault(pod, []).append(begun + trace_id + times)
        for pod, begun, at in lines:
            pending["logs"].setdefault(pod, []).append(begun + trace_id + line_time(9, (start + at) * 1000))
        count += len(spans) + len(lines)
        if count >= RECORDS_PER_REQUEST or number == len(timed):
            for signal, by_pod in pending.items():
                if by_pod:
                    yield signal, b"".join(field(1, resource(pod) + field(2, b"".join(all))) for pod, all in by_pod.items())
            pending, count = {"traces": {}, "logs": {}}, 0


def metrics(samples):
    """One request with the CPU time and the CPU limit of each pod. A sample is a time, a pod, millicores and per cent."""
    body = b""
    for pod in sorted({sample[1] for sample in samples}):
        own = sorted(sample for sample in samples if sample[1] == pod)
        limit = max((round(cores / share / 10, 2) for _, _, cores, share in own if share > 1), default=0.5)
        seconds, before, used, limits = 0.0, own[0][0] - 60 * SECOND, b"", b""
        for at, _, _, share in own:
            seconds += share / 100 * limit * (at - before) / SECOND
            before = at
            point = struct.pack("<BQBQ", 17, (own[0][0] - 60 * SECOND) * 1000, 25, at * 1000)
            used += field(1, point + struct.pack("<Bd", 33, seconds))
            limits += field(1, point + struct.pack("<Bd", 33, limit))
        used = field(1, b"container.cpu.time") + field(3, b"s") + field(7, used + bytes([2 << 3, 2, 3 << 3, 1]))
        limits = field(1, b"k8s.container.cpu_limit") + field(3, b"{cpu}") + field(5, limits)
        body += field(1, resource(pod) + field(2, field(2, used) + field(2, limits)))
    return "metrics", body


def call(url, tenant, body=None):
    headers = {"X-Scope-OrgID": tenant, "Content-Type": "application/x-protobuf", "Authorization": f"Bearer {os.environ['OUTRIGGER_TOKEN']}"}
    for _ in range(300):
        try:
            with urllib.request.urlopen(urllib.request.Request(url, body, headers), timeout=120) as response:
                return response.read()
        except urllib.error.HTTPError as error:
            if error.code not in (429, 503):
                raise SystemExit(f"{url}: {error.code} {error.read()[:300]}")
            time.sleep(0.2)
    raise SystemExit(f"{url} stays busy")


def send_day(folder, args, start):
    """Sends the cases of a day, whose faults all begin at `start`. Returns each one's tenant, label and end."""
    paths = sorted(path for path in folder.glob("[0-9]*.jsonl.xz") if args.only in f"{folder.name}/{path.name}")
    if not paths:
        return []
    chance = random.Random(args.seed)
    head, traces = read(folder / "healthy.jsonl.xz")
    deck, timed = [prepared(head["names"], trace) for trace in traces], []
    for offset in range(0, HEALTHY, head["length"]):
        chance.shuffle(deck)
        timed += [(start - HEALTHY + offset + trace[0], dealt) for trace, dealt in zip(traces, deck) if offset + trace[0] < HEALTHY]
    healthy = list(requests(timed, chance))
    minutes = range(start - HEALTHY + 30 * SECOND, start - 20 * SECOND, 60 * SECOND)
    usual = [(at, pod, *chance.choice(values)[:2]) for pod, values in head["metrics"].items() if values for at in minutes]
    cases = []
    for path in paths:
        case, traces = read(path)
        tenant = f"{folder.name}-{path.name[:4]}"
        own = [(start + trace[0], prepared(case["names"], trace)) for trace in traces]
        samples = usual + [(start + at, pod, cores, share) for at, pod, cores, share, _ in case["metrics"] if at >= 0]
        # The last sample of a case may be a few seconds younger than its last trace.
        end = max(start + case["length"], *(sample[0] for sample in samples))
        for signal, body in [*healthy, *requests(own, chance), metrics(samples)]:
            call(f"{args.otlp}/v1/{signal}", tenant, body)
        cases.append({"tenant": tenant, "service": case["service"], "fault": case["fault"], "start": start, "end": end})
    return cases


def findings(args, tenant, start, end):
    while any(account["in_flight"] for account in json.loads(call(f"{args.web}/api/v1/ingest", tenant))["accounts"]):
        time.sleep(0.1)
    found = json.loads(call(f"{args.web}/api/v1/findings?start={start // SECOND}&end={end // SECOND + 1}", tenant))
    assert not found.get("cut_short"), found
    return found


def wait_for_clickhouse(args):
    """Waits until ClickHouse, if there is one, has all that was sent, and the collector has had time to read that."""
    soon = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + 3))
    while any((one["stored_until"] or "") < soon for one in json.loads(call(f"{args.web}/api/v1/collectors", "default"))["collectors"]):
        time.sleep(0.5)


def judge(args, cases):
    wait_for_clickhouse(args)
    first = among_three = 0
    for case in cases:
        found = findings(args, case["tenant"], case["end"] - 15 * 60 * SECOND, case["end"])
        began = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(case["start"] // SECOND))
        reaching = [one for one in found["faults"] + found["patterns"] if (one["until"] or began) >= began]
        named = list(dict.fromkeys((one.get("calls") or {}).get("name") or one["service"] for one in reaching))
        place = named.index(case["service"]) + 1 if case["service"] in named else 0
        case.update(place=place, findings=found)
        first += place == 1
        among_three += 1 <= place <= 3
        print(f"{case['tenant']:16} {case['fault']:9} {case['service']:29} place {place or '-'}")
        for one in reaching[:6] if place != 1 or args.only else []:
            print(f"      {one['incident']}  {one.get('title') or one['service'] + ': ' + one['message']:.200}")
    windows = noisy = 0
    for case in {case["tenant"].rsplit("-", 1)[0]: case for case in cases}.values():
        for end in range(case["start"] - HEALTHY + 2 * WINDOW, case["start"] + 1, WINDOW):
            found = findings(args, case["tenant"], end - WINDOW, end - SECOND)
            windows += 1
            noisy += bool(found["incidents"])
            for incident in found["incidents"]:
                print(f"healthy time of {case['tenant']}: {incident['title']:.200}")
    print(f"\nthe injected service is named first       {first} of {len(cases)} ({first / len(cases):.0%})")
    print(f"the injected service is among three       {among_three} of {len(cases)} ({among_three / len(cases):.0%})")
    print(f"healthy five-minute windows with a finding {noisy} of {windows} ({noisy / windows:.0%})")
    print(json.dumps({"cases": len(cases), "first": first, "among_three": among_three, "windows": windows, "noisy": noisy}))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("data", "otlp", "web"):
        parser.add_argument(name)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", default="", help="replay the cases whose path has this text")
    parser.add_argument("--start", type=int, default=int(time.time()) - 200, help="the Unix time at which the faults begin")
    parser.add_argument("--sent", type=Path, help="list what was sent in this file; if it exists, only judge")
    parser.add_argument("--save", type=Path, help="write the cases with their findings to this file, as JSON")
    args = parser.parse_args()
    if args.sent and args.sent.exists():
        cases = [case for case in json.loads(args.sent.read_text()) if args.only in case["tenant"]]
    else:
        start = args.start * SECOND
        days = sorted(folder for folder in Path(args.data).iterdir() if folder.is_dir())
        cases = [case for folder in days for case in send_day(folder, args, start)]
        if args.sent:
            args.sent.write_text(json.dumps(cases))
    judge(args, cases)
    if args.save:
        args.save.write_text(json.dumps(cases))


if __name__ == "__main__":
    main()
