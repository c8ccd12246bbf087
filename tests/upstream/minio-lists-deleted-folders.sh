#!/usr/bin/env bash
# With versioning on, MinIO goes on listing a folder after its last object was deleted.
#
# Seen with MinIO of 2025-01-20. A list with a delimiter names the folder, and a list of that folder is empty. Without versioning the
# folder vanishes with its last object. So a program that finds its peers by their folders cannot take a listed folder as proof that
# anything is in it.
#
# Installs MinIO from conda-forge in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || { kill "$server"; wait "$server" || true; }; rm -rf "$folder"' EXIT
micromamba create --quiet --yes --prefix "$folder/env" --channel conda-forge minio-server=2025.01.20.14.49.07
port=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
MINIO_ROOT_USER=finding MINIO_ROOT_PASSWORD=finding-secret MINIO_BROWSER=off \
  "$folder/env/bin/minio" server "$folder/data" --address "127.0.0.1:$port" >"$folder/log" 2>&1 &
server=$!
for _ in $(seq 120); do
  curl --silent --fail "http://127.0.0.1:$port/minio/health/cluster" && break
  sleep 0.5
done

s3() {
  curl --silent --show-error --fail --aws-sigv4 aws:amz:us-east-1:s3 --user finding:finding-secret \
    --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' --request "$1" "http://127.0.0.1:$port/$2" "${@:3}"
}
count() { s3 GET "$1" | sed -n 's/.*<KeyCount>\([0-9]*\)<.*/\1/p'; }

s3 PUT plain
s3 PUT versioned
s3 PUT 'versioned?versioning=' --data '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
for bucket in plain versioned; do
  s3 PUT "$bucket/old/object" --data x
  s3 DELETE "$bucket/old/object"
done
plain=$(count 'plain?delimiter=%2F&list-type=2')
versioned=$(count 'versioned?delimiter=%2F&list-type=2')
inside=$(count 'versioned?list-type=2&prefix=old%2F')
echo "folders without versioning: $plain; with versioning: $versioned; objects in that folder: $inside"
[ "$plain $versioned $inside" = "0 1 0" ] || { echo "the behaviour has changed"; exit 1; }
echo "as described"
