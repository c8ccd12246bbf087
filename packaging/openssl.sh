#!/bin/bash
# Configures OpenSSL for a release. The crate openssl-src runs this instead of perl, in its own copy of the source.
set -e
# OpenSSL embeds its compiler's command line, which names local folders.
sed -i '/mkbuildinf\.pl/s/"$(CC)[^"]*"/zig/' crypto/build.info
# Zig refuses the AVX-512 intrinsics of one variant of AES-CBC. The variant for AES-NI remains.
sed -i 's/define VAES_CBC_ELIGIBLE 1/define VAES_CBC_ELIGIBLE 0/' include/crypto/aes_platform.h
# The linker cannot remove these protocols and algorithms, and a Kafka client uses none of them.
exec perl "$@" no-quic no-dtls no-srp no-cmp no-cms no-ct no-ts no-ec2m no-sm2 no-sm3 no-sm4
