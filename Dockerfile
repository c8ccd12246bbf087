# An image from source: the binary of `cargo build --profile dist`, with Kafka, on a small Debian, run by an unprivileged user.
# docker-compose.yml builds it. `cargo xtask release` makes the image of a version, which has the same user, paths and ports but
# no shell.
# Only `cargo xtask test containers` builds this file, and that suite has never been run.
FROM rust:1.100-bookworm AS build
WORKDIR /source
COPY . .
# With this macro, librdkafka searches the usual places for the system's CA certificates. Its OpenSSL looks only in /usr/local/ssl.
# Optimising all code as one unit needs 7 GB of memory, which a laptop's Docker machine may not have.
ENV CARGO_PROFILE_DIST_LTO=thin
RUN CFLAGS=-DWITH_STATIC_LIB_libcrypto=1 cargo build --locked --profile dist --package outrigger --features kafka-static

FROM debian:bookworm-slim
RUN useradd --system --uid 10001 --create-home --home-dir /var/lib/outrigger outrigger
# Kubernetes mounts a service account's token below /var/run/secrets. Debian's link would put it inside the read-only /run/secrets.
RUN rm /var/run && mkdir /var/run
COPY --from=build /source/target/dist/outrigger /usr/local/bin/outrigger
# The authorities for a bucket or another destination at an https:// address.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY docker/outrigger.yaml /etc/outrigger/
USER outrigger
WORKDIR /var/lib/outrigger
VOLUME /var/lib/outrigger
EXPOSE 4317 4318 6380 7070 7071 7072
# A variable and not an argument, so that it also applies to a subcommand and to `docker exec`.
ENV OUTRIGGER_CONFIG=/etc/outrigger/outrigger.yaml
ENTRYPOINT ["/usr/local/bin/outrigger"]
