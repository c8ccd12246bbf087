# Rules that parse, change, sample or drop logs and spans; see docs/ingestion-rules.md. Edits take effect within ten seconds.
#
# rules:
#   - name: health-checks
#     signal: traces
#     query: http.route="/healthz"
#     steps: [drop]
rules: []
