"""Converts the recordings of Nezha into the files that incidents/replay.py reads, and whose format it describes.

Usage: convert.py CHECKOUT OUT, or convert.py --sources to print the paths that it reads from the checkout.

recordings.json lists the stretches of time that make up each file:
- a fault has one, the longest unbroken stretch of its three minutes;
- the healthy time of a day joins the stretches before its faults.
`first` and `last` are the starts of a stretch's first and last trace, and `at` is its place in the file. All are in microseconds.
`minutes` names the source files. The logs of Online Boutique, a few gigabytes, are left out.
"""

import csv
import json
import lzma
import re
import sys
from collections import defaultdict
from pathlib import Path

SECOND = 1_000_000
RECORDINGS = json.loads((Path(__file__).parent / "recordings.json").read_text())
# Time, level, logger and line, the ids, and the message.
LOG_LINE = re.compile(r"\S+ +(\w+) +(\S+) TraceID: \w* SpanID: \w* ?(.*)", re.DOTALL)
# The test user's session tokens.
TOKEN = re.compile(r"eyJ[\w-]+\.[\w-]+\.[\w-]+")


def rows(path):
    with open(path, newline="", encoding="utf-8") as file:
        yield from csv.DictReader(file)


def source_paths(day, stretch, signal):
    """A minute such as `rca_data/08_43` has a file for each signal."""
    for minute in stretch["minutes"]:
        folder, time = minute.split("/")
        yield f"{folder}/{day['date']}/{signal}/{time}_{signal}.csv"


def rows_by_trace(checkout, day, stretch, signal):
    """Files of neighbouring minutes overlap, so each trace is taken from the first file that has it."""
    traces = {}
    for path in source_paths(day, stretch, signal):
        of_file = defaultdict(list)
        for row in rows(checkout / path):
            of_file[row["TraceID"]].append(row)
        traces = {**of_file, **traces}
    return traces


def start_of(span):
    return int(span["StartTimeUnixNano"]) // 1000


def index_of(names, name):
    return names.setdefault(name, len(names))


def convert_log(row, positions, start, names):
    text = json.loads(row["Log"])["log"].strip()
    match = LOG_LINE.match(text)
    level, text = (match[1], f"{match[2]} {match[3]}") if match else ("INFO", text)
    time = int(row["TimeUnixNano"]) // 1000 - start if row["TimeUnixNano"].isdigit() else None
    return [positions.get(row["SpanID"], -2), index_of(names, row["PodName"]), time, level, TOKEN.sub("token0", text)]


def convert_stretch(checkout, day, stretch, names):
    logs = rows_by_trace(checkout, day, stretch, "log") if day["has_logs"] else {}
    for trace_id, spans in rows_by_trace(checkout, day, stretch, "trace").items():
        spans.sort(key=start_of)
        start = start_of(spans[0])
        has_root = any(span["ParentID"] == "root" for span in spans)
        if not has_root or not stretch["first"] <= start <= stretch["last"]:
            continue
        positions = {span["SpanID"]: position for position, span in enumerate(spans)}
        positions["root"] = -1
        converted = []
        for span in spans:
            pod = index_of(names, span["PodName"])
            name = index_of(names, span["OperationName"])
            converted.append([positions.get(span["ParentID"], -2), pod, name, start_of(span) - start, int(span["Duration"])])
        lines = [convert_log(row, positions, start, names) for row in logs.get(trace_id, [])]
        lines.sort(key=lambda line: line[2] or 0)
        yield [start - stretch["first"] + stretch["at"], converted, lines]


def read_samples(checkout, day):
    """Each sample is [time, pod, millicores, per cent of the limit, MiB]."""
    samples = []
    for path in sorted((checkout / "rca_data" / day["date"] / "metric").glob("*_metric.csv")):
        for row in rows(path):
            values = [round(float(row[key]), 2) for key in ("CpuUsage(m)", "CpuUsageRate(%)", "MemoryUsage(Mi)")]
            samples.append([int(row["TimeStamp"]) * SECOND, row["PodName"], *values])
    return samples


def metrics_of(recording, samples, pods):
    samples = [sample for sample in samples if sample[1] in pods]
    if "fault" in recording:
        first = recording["stretches"][0]["first"]
        # The pods are sampled one after another, which takes a few seconds.
        end = first + recording["length"] + 4 * SECOND
        return sorted([time - first, *rest] for time, *rest in samples if first <= time <= end)
    by_pod = defaultdict(list)
    for time, pod, *values in samples:
        # Stretches are shorter than the minute between samples, so those just before one count too.
        if any(stretch["first"] - 20 * SECOND <= time <= stretch["last"] for stretch in recording["stretches"]):
            by_pod[pod].append(values)
    return by_pod


def convert_day(checkout, day, folder):
    folder.mkdir(parents=True)
    samples = read_samples(checkout, day)
    for name, recording in day["files"].items():
        names = {}
        traces = [trace for stretch in recording["stretches"] for trace in convert_stretch(checkout, day, stretch, names)]
        traces.sort(key=lambda trace: trace[0])
        head = {key: value for key, value in recording.items() if key != "stretches"}
        head["names"] = list(names)
        head["metrics"] = metrics_of(recording, samples, set(day["pods"]))
        with lzma.open(folder / f"{name}.jsonl.xz", "wt", preset=1) as file:
            for line in [head, *traces]:
                file.write(json.dumps(line, separators=(",", ":")) + "\n")


def sources():
    paths = set()
    for day in RECORDINGS.values():
        paths.add(f"rca_data/{day['date']}/metric/")
        signals = ["trace", "log"] if day["has_logs"] else ["trace"]
        for recording in day["files"].values():
            for stretch in recording["stretches"]:
                paths.update(path for signal in signals for path in source_paths(day, stretch, signal))
    return sorted(f"/{path}" for path in paths)


def main():
    if sys.argv[1:] == ["--sources"]:
        print("\n".join(sources()))
        return
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    checkout, out = map(Path, sys.argv[1:])
    csv.field_size_limit(1 << 24)
    for name, day in RECORDINGS.items():
        convert_day(checkout, day, out / name)


if __name__ == "__main__":
    main()
