# Fills a new process with one of everything. The test kills the process afterwards, and packs its data.
. ./calls.sh

# send_span SECONDS DIGIT NAME
send_span() {
  post http://127.0.0.1:4318/v1/traces -d '{"resourceSpans": [{'"$resource"', "scopeSpans": [{"spans": [{
    "traceId": "4bf92f3577b34da6a3ce929d0e0e4736", "spanId": "00f067aa0ba902b'$2'", "name": "'"$3"'", "kind": 2,
    "startTimeUnixNano": "'$((start + $1))'000000000", "endTimeUnixNano": "'$((start + $1))'250000000"}]}]}]}'
}

# send_sample SECONDS ROOM VALUE
send_sample() {
  post http://127.0.0.1:4318/v1/metrics -d '{"resourceMetrics": [{'"$resource"', "scopeMetrics": [{"metrics": [{
    "name": "temperature", "unit": "Cel", "gauge": {"dataPoints": [{"timeUnixNano": "'$((start + $1))'000000000", "asDouble": '$3',
    "attributes": [{"key": "room", "value": {"stringValue": "'$2'"}}]}]}}]}]}]}'
}

# The queue: a checkpoint writes `state` and a part, and what follows is only in its log.
post -X PUT $topic/subscriptions/billing -d '{"max_attempts": 7, "start": "earliest"}'
for order in settled dead sealed; do get $topic/messages -H 'content-type: text/plain' -d "order $order"; done
pull() { post $topic/subscriptions/billing/pull -d '{"max_messages": 1}' | sed 's/.*"receipt":"\([^"]*\)".*/\1/'; }
post $topic/subscriptions/billing/settle -d '[{"receipt": "'"$(pull)"'", "action": "ack"}]'
post $topic/subscriptions/billing/settle -d '[{"receipt": "'"$(pull)"'", "action": "reject", "error": "no such customer"}]'
for _ in 1 2 3 4 5; do head -c 1000000 /dev/zero | get ${topic%orders}filler/messages --data-binary @-; done
await state ls data/queue
await 00000001- ls data/queue/parts
get $topic/messages -H 'content-type: text/plain' -H 'idempotency-key: order-4' -H 'outrigger-header-region: eu' -d 'order unsealed'

# Durable keys of every type.
redis set string hello
redis append string ' world'
redis set expiring soon exat $((start + 3600))
redis hset hash name kim city seoul
redis hset fields code 4711
redis hexpireat fields $((start + 3600)) fields 1 code
redis rpush list a b c
redis lpop list
redis sadd set red
redis zadd sorted 1.5 low 7 high
redis xadd stream 1-1 order 1017
redis xgroup create stream billing 0
redis xreadgroup group billing worker streams stream '>'
redis set deleted gone
redis del deleted

# What people have saved.
post $web/api/v1/views -d '{"name": "Errors", "path": "/ui/logs?q=level%3Aerror"}'
post $web/api/v1/silences/add -d '{"matchers": [{"name": "alertname", "value": "DiskFull"}], "until": "2027-01-02T00:00:00Z", "reason": "bigger disk"}'
post $web/api/v1/rules/saved/add -d '{"name": "Lost", "signal": "logs", "q": "payment", "above": 0, "window_minutes": 60}'
curl -sS --fail-with-body -c cookie -H 'content-type: application/json' -H "origin: $web" $web/api/v1/session -d '{"token": "'"$(cat kim.token)"'"}'

# A second tenant, which is forwarded; the older record is refused there.
send_log -259200 'three days old' -H 'x-scope-orgid: lab'
send_log -50 'forwarded once' -H 'x-scope-orgid: lab'
token=edge await 'forwarded once' get "$web/api/v1/logs/search?$range"

# Telemetry in parts. A backup seals all of it.
send_log -60 'payment 4711 sealed'
send_log -59 'payment 4712 deleted'
send_span -60 1 'GET /sealed'
send_span -59 2 'GET /deleted'
send_sample -60 hall 31.5
send_sample -60 cellar 12
send_sample -60 attic 25
post -X POST $web/api/v1/backup
rm -r data/backups
await TooWarm get $web/api/v1/alerts
await Lost get $web/api/v1/alerts
await retries ls data
# The position of the destination is saved a little after the requests were sent.
is_forwarded() { [ "$(od -An -j32 -N8 -tu8 data/forward/central-logs)" -gt 2 ] && echo saved; }
await saved is_forwarded

# Tombstones, which stay for a minute.
post $web/api/v1/logs/delete -d '{"q": "deleted"}'
post $web/api/v1/spans/delete -d '{"q": "name=\"GET /deleted\""}'
post $web/api/v1/metrics/delete -d '{"q": "{room=\"cellar\"}"}'

# Telemetry that is only in the write-ahead log; one request is masked.
send_log -30 'payment 4713 unsealed'
send_log -29 'login password=hunter2'
send_span -30 3 'GET /unsealed'
send_sample -30 hall 32.5
# Remote write 1.0: written_total 17 at $start.
echo L7gKLQoZCghfX25hbWVfXxINd3JpdHRlbl90b3RhbBIQCQAAAAAAADFAEICor/SsNA== | base64 -d |
  get -H 'content-type: application/x-protobuf' -H 'content-encoding: snappy' http://127.0.0.1:4318/api/v1/write --data-binary @-
