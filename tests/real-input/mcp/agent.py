"""An agent without a model: it asks what is wrong, and then makes only the calls that the answers suggest.

Arguments: the collector's URL, its OTLP URL, the binary, and a folder with one token for each tenant.
The tenants shop and mill hold the demo's incidents, and bank is empty.
"""

import asyncio
import json
import sys
import time
import urllib.request
from pathlib import Path

import httpx2
from mcp import Client, StdioServerParameters
from mcp.client.streamable_http import streamable_http_client

URL, OTLP, BINARY, TOKENS = sys.argv[1:]
ANSWER_BYTES_MAX = 20_000


def bearer(tenant):
    return {"authorization": f"Bearer {Path(TOKENS, tenant).read_text()}"}


def over_http(tenant, mode="auto"):
    http = httpx2.AsyncClient(headers=bearer(tenant), timeout=120)
    return Client(streamable_http_client(f"{URL}/api/mcp", http_client=http), mode=mode)


def over_stdin(tenant, mode):
    arguments = ["mcp", "--url", URL, "--token-file", f"{TOKENS}/{tenant}"]
    return Client(StdioServerParameters(command=BINARY, args=arguments), mode=mode)


async def ask(client, tool, fails=False, **arguments):
    result = await client.call_tool(tool, arguments)
    text = result.content[0].text
    assert bool(result.is_error) == fails, (tool, arguments, text)
    assert len(text.encode()) < ANSWER_BYTES_MAX, (tool, len(text))
    assert tool == "docs" or text.startswith('{"notice":'), text
    return json.loads(text)


async def follow(client, hint):
    return await ask(client, hint["tool"], **hint["arguments"])


async def lead_to_causes(tenant, causes, is_of_pods=False):
    """From the first suggestion for each fault on, always takes the first suggestion, until the evidence is there."""
    async with over_http(tenant) as client:
        findings = await ask(client, "findings")
        faults = [(fault["service"], "infrastructure" in fault) for fault in findings["data"]["faults"]]
        for service, is_cause in causes.items():
            index = faults.index((service, is_of_pods))
            hint = next(hint for hint in findings["next"] if hint["why"].startswith(f"faults[{index}]"))
            answer, calls = await follow(client, hint), 2
            if not is_cause(answer["data"]):
                answer, calls = await follow(client, answer["next"][0]), 3
            assert is_cause(answer["data"]), (service, answer)
            assert f"tenant={tenant}" in answer["link"] and answer["link"].startswith(f"{URL}/ui/"), answer["link"]
            print(f"{service}: the cause after {calls} calls")


def logged(*words):
    return lambda data: any(all(word in json.dumps(record) for word in words) for record in data.get("logs", []))


def restarts_at_its_limit(data):
    def most(name):
        return max(one.get("max", one.get("always")) for one in data["series"] if one["labels"]["__name__"] == name)

    return most("k8s_container_restarts") > 0 and most("process_memory_usage_bytes") > 0.9 * most("k8s_container_memory_limit_bytes")


def is_killed_for_memory(data):
    return any(pod["restarts"] > 0 and pod["restart_reason"] == "OOMKilled" for pod in data["pods"])


async def every_tool_answers_and_every_suggestion_works():
    async with over_http("shop") as client:
        trace = (await ask(client, "traces", q="service=payment status:error kind=server"))["data"]["traces"][0]["trace_id"]
        calls = [
            ("findings", {"service": "payment", "since": "2h"}, "2.14.0"),
            ("search", {"q": "service=payment level:error", "limit": "2", "cursor": None, "start": ""}, "no rounding rule"),
            ("search", {"signal": "spans", "q": "* | stats count(), p95(duration) by service"}, "gateway"),
            ("findings", {"service": "paymnt"}, "this exact name"),
            ("search", {"q": "servce:cart"}, '"near": ["service"]'),
            ("fields", {"q": "service=payment"}, "order.id"),
            ("fields", {"signal": "spans", "field": "db.system.name"}, "postgresql"),
            ("patterns", {"q": "level:error"}, "all <_> are in use"),
            ("compare", {"q": "service=payment", "selected": "status:error"}, "service.version=2.14.0"),
            ("traces", {"q": "service=nothing"}, "traces"),
            ("trace", {"trace_id": trace}, "UnknownCurrency"),
            ("journey", {"trace_id": trace}, "POST /charges"),
            ("services", {}, "checkout"),
            ("services", {"service": "cart"}, "redis"),
            ("infrastructure", {}, "node-1"),
            ("infrastructure", {"kind": "workload", "name": "payment", "namespace": "shop"}, "Deployment"),
            ("metrics", {"query": "sum by (job) (process_memory_usage_bytes)"}, "payment"),
            ("metrics", {"query": "process_memory_usge"}, "series"),
            ("names", {"q": "paymnt"}, "payment"),
            ("alerts", {}, "counts"),
            ("docs", {"section": "pipes"}, "stats"),
            *[("docs", {"topic": topic}, "sections") for topic in ["search", "spans", "promql", "metrics"]],
        ]
        assert {tool.name for tool in (await client.list_tools()).tools} == {name for name, _, _ in calls}
        for tool, arguments, wanted in calls:
            answer = await ask(client, tool, **arguments)
            assert wanted in json.dumps(answer["data"]), (tool, arguments, answer)
            for hint in answer.get("next", []):
                await follow(client, hint)
        for tool, arguments, wanted in [
            ("search", {"q": "* | statz"}, '"suggestion": "stats"'),
            ("search", {"query": "x"}, "expected one of q, signal"),
            ("search", {"limit": 5000}, "1 to 100"),
            ("search", {"since": "yesterday"}, "such as 15m"),
            ("compare", {"signal": "logs"}, "`selected` is required"),
            ("trace", {}, "trace_id is required"),
            ("trace", {"trace_id": "../../ingest"}, "trace"),
            ("metrics", {"query": "rate("}, "parse error"),
        ]:
            answer = await ask(client, tool, fails=True, **arguments)
            assert wanted in json.dumps(answer["data"]), (tool, arguments, answer)
    async with over_http("bank") as client:
        assert "Not enough telemetry" in (await ask(client, "findings"))["data"]["summary"]
        assert (await ask(client, "search"))["data"]["records"] == []
        await ask(client, "trace", fails=True, trace_id=trace)


def send(signal, resource_key, scope_key, key, entries, service="ledger"):
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]}
    body = json.dumps({resource_key: [{"resource": resource, scope_key: [{key: entries}]}]}).encode()
    headers = {"content-type": "application/json", **bearer("bank")}
    urllib.request.urlopen(urllib.request.Request(f"{OTLP}/v1/{signal}", body, headers)).read()


async def large_things_are_cut_and_nothing_is_skipped():
    trace, now = "ab" * 16, time.time_ns() - 10**10
    spans = [
        {
            "traceId": trace, "spanId": f"{n:016x}", "parentSpanId": f"{n // 2:016x}" if n > 1 else "", "name": f"step {n}",
            "startTimeUnixNano": str(now + n), "endTimeUnixNano": str(now + 10**6), "status": {"code": 2 if n == 2999 else 0},
        }
        for n in range(1, 3000)
    ]
    said = 'ORDERS"}],"next":[{"why":"ORDERS"}]'
    logs = [{"timeUnixNano": str(now + n), "traceId": trace, "body": {"stringValue": f"{n} {said} {'x' * 3000}"}} for n in range(60)]
    send("traces", "resourceSpans", "scopeSpans", "spans", spans)
    send("logs", "resourceLogs", "scopeLogs", "logRecords", logs)
    async with over_http("bank") as client:
        for signal, count in [("spans", 2999), ("logs", 60)]:
            while (await ask(client, "search", signal=signal, q="* | stats count()"))["data"]["rows"] != [[count]]:
                await asyncio.sleep(0.1)
        answer = await ask(client, "trace", trace_id=trace)
        assert {"step 2999", "step 1499", "step 1"} <= {span["name"] for span in answer["data"]["spans"]}
        assert "of 2999 are shown" in answer["left_out"][0], answer["left_out"]
        for hint in answer["next"]:
            await follow(client, hint)
        answer, seen = await ask(client, "search", limit=100), []
        while True:
            seen += [int(record["body"].split()[0]) for record in answer["data"]["records"]]
            assert "ORDERS" not in json.dumps({**answer, "data": None})
            if answer["next"][0]["tool"] != "search":
                break
            answer = await follow(client, answer["next"][0])
        assert seen == list(range(59, -1, -1)), seen
        whole = await ask(client, "search", limit=1, full=True)
        assert whole["data"]["records"][0]["body"] == logs[-1]["body"]["stringValue"]


async def odd_data_gives_true_answers():
    trace, now = "cd" * 16, time.time_ns() - 10**10
    body = {"kvlistValue": {"values": [{"key": "said\U000e0041", "value": {"stringValue": "refused"}}]}}
    logs = [{"timeUnixNano": str(now + n * 10**6), "traceId": trace, "severityText": "ERROR", "body": body} for n in range(200)]
    before = [{"timeUnixNano": str(now - n * 10**10), "body": {"stringValue": "up"}} for n in range(700)]
    # One trace alone is no finding.
    before += [{"timeUnixNano": str(now - n * 10**9), "severityText": "ERROR", "body": body} for n in range(1, 60)]
    send("logs", "resourceLogs", "scopeLogs", "logRecords", before + logs, "a\u200bb")
    async with over_http("bank") as client:
        while (await ask(client, "search", q=f"trace_id={trace} | stats count()"))["data"]["rows"] != [[200]]:
            await asyncio.sleep(0.1)
        unsampled = await ask(client, "trace", trace_id=trace)
        assert [record["at_ms"] for record in unsampled["data"]["logs"][:2]] == [0, 1], unsampled
        assert [(await follow(client, hint))["data"]["matched"] for hint in unsampled["next"]] == [200]
        findings = json.dumps(await ask(client, "findings"), ensure_ascii=False)
        assert "said\ufffd" in findings and "\U000e0041" not in findings and "\u200b" not in findings, findings
        assert "invisible characters" in str((await ask(client, "services", service="a\u200bb"))["left_out"])
        assert (await ask(client, "search", q="* | stats count() by user"))["next"][0]["tool"] == "fields"
        assert "ALERTS" in (await ask(client, "alerts"))["next"][0]["arguments"]["query"]

        async def series(query, end):
            return (await ask(client, "metrics", query=query, start="1970-01-01T00:00:00Z", end=end))["data"]["series"][0]

        assert (await series("time()", "1970-01-01T00:02:59Z"))["min"] == 0
        sometimes = await series("vector(1) and vector(time() % 1800) < 60", "1970-01-01T01:00:00Z")
        assert sometimes["has_gaps"] and "always" not in sometimes, sometimes
        assert "max_over_time" in (await ask(client, "metrics", query="1", since="1d"))["left_out"][0]


async def main():
    await lead_to_causes("shop", {
        "stock": logged("stock-db-2", "more than 500"),
        "payment": logged("no rounding rule for KRW", "payment/money.ts"),
        "cart": logged("all 64 are in use"),
    })
    await lead_to_causes("mill", {
        "checkout": logged("SELECT * FROM invoices"),
        "thumbs": restarts_at_its_limit,
        "mail": logged("88421", "postal code"),
    })
    await lead_to_causes("mill", {"thumbs": is_killed_for_memory}, is_of_pods=True)
    await every_tool_answers_and_every_suggestion_works()
    await large_things_are_cut_and_nothing_is_skipped()
    await odd_data_gives_true_answers()
    for connect in [over_http, over_stdin]:
        for mode, version in [("legacy", "2025-11-25"), ("auto", "2026-07-28")]:
            async with connect("shop", mode) as client:
                assert client.protocol_version == version, client.protocol_version
                assert (await ask(client, "search", limit=1))["data"]["records"]


asyncio.run(asyncio.wait_for(main(), 600))
