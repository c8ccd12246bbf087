# The rules of `bench rules`. One parses each line. None drops a record, which would make the work smaller.
rules:
  - { name: health-checks, query: 'body:"/healthz"', steps: [drop] }
  - { name: retired-service, query: service=legacy, steps: [drop] }
  - name: columns
    query: "*"
    steps:
      - parse: 'regex /^(?<time>[^|]+)\|(?<level>\w+)\|\w+\|\w+ (?<route>[^|]+)\|(?<status>\d+)\|(?<took_ms>[\d.]+)\|/'
      - time: { format: "yyyy-MM-dd'T'HH:mm:ss" }
  - { name: payment-team, query: service=payment, steps: [set: { team: money }] }
  - { name: search-team, query: "service in (search, catalog)", steps: [set: { team: discovery }] }
  - { name: mail-duration, query: service=mail, steps: [rename: { took_ms: duration_ms }] }
  - { name: ads-routes, query: service=ads, steps: [remove: route] }
  - { name: timeouts, query: 'body:"upstream timeout"', steps: [set: { cause: upstream }] }
  - { name: batch-debug, query: service=batch level=debug, steps: [keep: 10%] }
  - { name: other-format, query: service=mainframe, steps: [parse: logfmt] }
