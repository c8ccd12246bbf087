# What make.sh and answers.md share. The process's clock starts at $start, 2027-01-01T00:00:00Z.
start=1798761600
range='start=2026-12-01T00:00:00Z&end=2027-01-02T00:00:00Z'
web=http://127.0.0.1:7070
topic=http://127.0.0.1:7072/api/v1/queue/topics/orders

get() { curl -sS --fail-with-body -w '\n' -H "authorization: Bearer $(cat "${token:-kim}.token")" "$@"; }
post() { get -H 'content-type: application/json' "$@"; }
redis() { redis-cli -e -p 6380 --no-auth-warning --pass "$(cat kim.token)" "$@"; }

# await TEXT COMMAND...: repeats the command until it prints the text.
await() {
  wanted=$1; shift
  for _ in $(seq 600); do
    if "$@" | grep -F -- "$wanted"; then return; fi
    sleep 0.1
  done
  echo "$* never printed $wanted, but:" >&2; "$@" >&2; return 1
}

resource='"resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "cart"}}]}'

# send_log SECONDS TEXT [OPTIONS OF CURL]
send_log() {
  time=$((start + $1))000000000 text=$2; shift 2
  post "$@" http://127.0.0.1:4318/v1/logs -d '{"resourceLogs": [{'"$resource"', "scopeLogs": [{"logRecords": [{
    "timeUnixNano": "'$time'", "severityNumber": 17, "body": {"stringValue": "'"$text"'"},
    "attributes": [{"key": "attempt", "value": {"intValue": "3"}}]}]}]}]}'
}
