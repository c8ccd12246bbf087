# Adds two collectors and a bucket to docker-compose.yml. Make its two files first, as it says, and then:
#
#     openssl rand -hex 20 > secrets/bucket.key
#     export BUCKET_SECRET_KEY=$(cat secrets/bucket.key)
#     docker compose -f docker-compose.yml -f docker/three-collectors.yml up --build
#
# Each collector takes telemetry and answers for all: the first on the usual ports, the others on ports that are 100 and 200 higher.
# For other containers, the name `collector` stands for all three. The data of the first is kept, and uploaded to the bucket.
#
# All containers share one machine, so this is for trying it out. docs/operations/high-availability.md says how to grow and shrink.
# The tests check this file (`docker-compose config`, and its commands against the program) and do not run it.
x-logging: &logging
  driver: json-file
  options: { max-size: 10m, max-file: "5" }

x-in-bucket: &in-bucket
  command: ["collector", "--bucket", "s3://telemetry/fleet"]
  environment:
    OUTRIGGER_CONFIG: /etc/outrigger/collector.yaml
    AWS_ENDPOINT_URL: http://bucket:9000
    AWS_ACCESS_KEY_ID: outrigger
    AWS_SECRET_ACCESS_KEY: ${BUCKET_SECRET_KEY:?see the first lines of docker/three-collectors.yml}
    HTTPS_PROXY: ${HTTPS_PROXY:-}
    HTTP_PROXY: ${HTTP_PROXY:-}
    ALL_PROXY: ${ALL_PROXY:-}
    NO_PROXY: collector,cache-proxy,queue-bridge,bucket,${NO_PROXY:-}
  # A first start needs the bucket. A collector that comes too early exits, and is restarted.
  depends_on: [bucket]

x-further-collector: &further-collector
  <<: *in-bucket
  image: outrigger
  pull_policy: never
  depends_on: [bucket, collector]
  restart: unless-stopped
  stop_grace_period: 40s
  networks:
    default: { aliases: [collector] }
  mem_limit: 4g
  logging: *logging
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # The host name is a collector's name in the bucket.
  collector:
    <<: *in-bucket
    hostname: collector-1

  collector-2:
    <<: *further-collector
    hostname: collector-2
    ports: ["127.0.0.1:4417:4317", "127.0.0.1:4418:4318", "127.0.0.1:7170:7070"]
    volumes: ["collector-2-data:/var/lib/outrigger", "./docker:/etc/outrigger:ro", "./secrets/hashes:/run/secrets/hashes:ro"]

  collector-3:
    <<: *further-collector
    hostname: collector-3
    ports: ["127.0.0.1:4517:4317", "127.0.0.1:4518:4318", "127.0.0.1:7270:7070"]
    volumes: ["collector-3-data:/var/lib/outrigger", "./docker:/etc/outrigger:ro", "./secrets/hashes:/run/secrets/hashes:ro"]

  # The release that Outrigger was tried with. It is old, so it has no published port. A folder of its volume is a bucket.
  bucket:
    image: quay.io/minio/minio:RELEASE.2025-01-20T14-49-07Z
    entrypoint: [sh, -c, "mkdir -p /data/telemetry && exec minio server /data --address :9000"]
    restart: unless-stopped
    mem_limit: 1g
    logging: *logging
    environment:
      MINIO_ROOT_USER: outrigger
      MINIO_ROOT_PASSWORD: ${BUCKET_SECRET_KEY}
      MINIO_BROWSER: "off"
    volumes: ["bucket-data:/data"]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

volumes:
  collector-2-data:
  collector-3-data:
  bucket-data:
