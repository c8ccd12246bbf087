# These tokens are public, and open nothing but this sample.
tokens:
  - name: "kim"
    hashes: ["sha256:8fb85556e3c536d91f6fff2bd91ffb0104ac83ec7fde73d7b2221e511d275824"]
    scopes: [ingest, query, alerts, admin, queue, cache]
    tenants: ["shop", "lab"]
  - name: "edge"
    hashes: ["sha256:a926a39d944b3d3e5b2f29b4a992e409961f79660244c89639dfffd927c1ecb4"]
    scopes: [ingest, query]
    tenants: ["central"]
