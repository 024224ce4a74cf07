#!/bin/bash
# test_hardened.sh IS_FORTIFIED FILE...: each program or library has the mitigations of tools/cmake/hardening.cmake.
set -eu
export LC_ALL=C
is_fortified=$1
shift
status=0

expect() {
    grep -qE -- "$2" <<<"$facts" && return
    echo "$file: no $1"
    status=1
}

for file; do
    facts=$(readelf --wide --file-header --segments --dynamic --dyn-syms "$file")
    expect "position independence" 'Type: +DYN'
    expect RELRO GNU_RELRO
    expect BIND_NOW 'FLAGS.*NOW'
    expect "non-executable stack" 'GNU_STACK.* RW +0'
    expect "stack protector" __stack_chk_fail
    [ "$is_fortified" = 0 ] || expect _FORTIFY_SOURCE '__v?snprintf_chk'
    # Stack probes leave no symbol, but gcc records its options in the debug information.
    if facts=$(readelf --string-dump=.debug_str "$file" 2>/dev/null | grep 'GNU C2[3X] .*-std=c2[3x]'); then
        expect "stack clash protection" -fstack-clash-protection
    fi
done
exit $status
