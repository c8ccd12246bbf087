#!/bin/bash
# Runs the Zig that $OUTRIGGER_ZIG names, and sorts the objects of Lua's archive on the way.
#
# The crate lua-src compiles its files in the order of their directory, which differs between file systems. The linker
# lays out code in the order of the archive, so two machines would build different bytes.
#
# Objects are appended in batches whose size depends on the length of their paths. So the archive is written again at
# the last step, `ar s`, from the objects that lie beside it.
set -e
if [[ $# == 3 && $1 == ar && $2 == s* && $3 == */liblua*.a ]]; then
    readarray -t names < <("$OUTRIGGER_ZIG" ar t "$3" | LC_ALL=C sort)
    rm "$3"
    "$OUTRIGGER_ZIG" ar cqD "$3" "${names[@]/#/${3%/*}/}"
fi
exec "$OUTRIGGER_ZIG" "$@"
