"""Receives Outrigger's notifications and forwarded telemetry, and writes the files of a run.

webhooks.jsonl   Each webhook body, with the added key `received` in Unix seconds.
requests.bin     Each OTLP request: 't', 'l' or 'm', the arrival in Unix nanoseconds (i64), the length (u32), and the protobuf. Little-endian.
series.jsonl     Each stored series with its raw samples, except histogram buckets.
"""

import http.server
import json
import struct
import subprocess
import threading
import time
import urllib.parse

from application import call

SIGNALS = {"/v1/traces": b"t", "/v1/logs": b"l", "/v1/metrics": b"m"}


class Receiver(http.server.HTTPServer):
    """Serves one request at a time, so appends never interleave."""

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), Handler)
        self.folder = folder
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.append("webhooks.jsonl", b"")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def append(self, name, data):
        with open(self.folder / name, "ab") as file:
            file.write(data)


class Handler(http.server.BaseHTTPRequestHandler):
    timeout = 10

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        # Requests are forwarded as they came, and `outrigger send` compresses them.
        if self.headers["content-encoding"] == "zstd":
            body = subprocess.check_output(["zstd", "--decompress", "--stdout"], input=body)
        if self.path == "/webhook":
            line = json.dumps({"received": time.time(), **json.loads(body)})
            self.server.append("webhooks.jsonl", f"{line}\n".encode())
        elif self.path in SIGNALS:
            header = struct.pack("<cqI", SIGNALS[self.path], time.time_ns(), len(body))
            self.server.append("requests.bin", header + body)
        # Scraped samples arrive by remote write and are discarded, since series.jsonl has them.
        self.send_response(200)
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


def write_series(web_url, path):
    with open(path, "w") as file:
        for name in call(f"{web_url}/api/v1/label/__name__/values")["data"]:
            if name.endswith("_bucket"):
                continue
            query = urllib.parse.urlencode({"query": f'{{__name__="{name}"}}[1h]'})
            for series in call(f"{web_url}/api/v1/query?{query}")["data"]["result"]:
                if "values" in series:
                    print(json.dumps(series), file=file)
