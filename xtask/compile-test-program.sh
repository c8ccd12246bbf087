#!/bin/sh
# Cargo's RUSTC_WRAPPER while the test command builds: compiles test programs quickly, and everything else as it is.
#
# A test program holds a second copy of its crate. Optimising that copy takes far longer than its tests run. Cargo has no
# profile for it: another profile would compile every library again. Libraries and the binary pass through unchanged, so
# the end-to-end tests run what a user runs (docs/decisions/0044-test-programs-compile-quickly.md).
case " $* " in
    *" --test "*) ;;
    *) exec "$@" ;;
esac
case $CARGO_CRATE_NAME in
    # Their tests compute a lot: thousands of random cases, a crash at every write, or load.
    wal | text_index | wire | parts | metric_store | evaluate | e2e) exec "$@" ;;
    # Its tests prove that limits on depth fit the stack, and unoptimised frames are far larger.
    cache_scripts) exec "$@" ;;
esac
exec "$@" -C opt-level=0 -C debug-assertions=off -C overflow-checks=on
