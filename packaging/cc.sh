#!/bin/bash
# Compiles librdkafka with the C compiler that cargo-zigbuild has chosen for the target of the calling build script.
#
# librdkafka's `configure` reads only $CC. With the system's compiler it would build for this machine's processor and glibc.
compiler=CC_${TARGET//-/_}
# With this macro, librdkafka searches the usual places for the system's CA certificates. OpenSSL looks only in /usr/local/ssl.
exec "${!compiler:-cc}" -DWITH_STATIC_LIB_libcrypto=1 "$@"
