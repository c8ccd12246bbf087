#!/usr/bin/env bash
# phpredis decides by the first word of an error whether the program hears of it.
#
# Seen with php-redis 5.3.7 and redis-server 7.0.15 of Debian 12. A reply that starts with ERR makes the call return `false`, which is
# also how a missing key looks. The same text behind a word of the server's own choice raises a RedisException:
#
#   ERR: false
#   UNAVAILABLE: RedisException
#
# So a proxy that says "ERR the backend is down" lets a job queue report a job as stored. docs/reference/cache.md lists our first words.
#
# Unpacks the packages in a temporary folder and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$folder"' EXIT
cd "$folder"
apt-get download -qq 'php8.2-redis=5.3.7*' 'redis-tools=5:7.0.15*' php8.2-igbinary php8.2-cli \
    libargon2-1 libsodium23 libxml2 libicu72 libjemalloc2 liblzf1 libatomic1
for package in *.deb; do dpkg-deb --extract "$package" .; done
LD_LIBRARY_PATH=$(echo "$folder"/usr/lib/*-linux-gnu)
export LD_LIBRARY_PATH
# Debian ships one program under several names.
cp usr/bin/redis-check-rdb redis-server
./redis-server --port 0 --unixsocket "$folder/socket" --save '' > /dev/null &
server=$!
for _ in $(seq 100); do [ -S socket ] || sleep 0.1; done
seen=$(usr/bin/php8.2 -n -d extension_dir="$(echo usr/lib/php/2*)" -d extension=igbinary -d extension=redis <<'PHP'
<?php
$redis = new Redis();
$redis->connect(getcwd() . "/socket");
foreach (["ERR", "UNAVAILABLE"] as $word) {
    try {
        $outcome = var_export($redis->eval("return redis.error_reply(ARGV[1])", ["$word the job was not stored"]), true);
    } catch (RedisException $error) {
        $outcome = get_class($error);
    }
    echo "$word: $outcome\n";
}
PHP
)
echo "$seen"
[ "$seen" = $'ERR: false\nUNAVAILABLE: RedisException' ] || { echo "the behaviour has changed"; exit 1; }
echo "as described"
