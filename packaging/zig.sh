#!/bin/bash
# Runs the Zig that $OUTRIGGER_ZIG names, and sorts the objects of Lua's archive on the way.
#
# The crate lua-src compiles its files in the order of their directory, which differs between file systems. The linker
# lays out code in the order of the archive, so two machines would build different bytes.
if [[ $1 == ar && $* == */liblua*.a\ *.o ]]; then
    others=() objects=()
    for word; do
        if [[ $word == *.o ]]; then objects+=("$word"); else others+=("$word"); fi
    done
    readarray -d '' objects < <(printf '%s\0' "${objects[@]}" | LC_ALL=C sort --zero-terminated)
    set -- "${others[@]}" "${objects[@]}"
fi
exec "$OUTRIGGER_ZIG" "$@"
