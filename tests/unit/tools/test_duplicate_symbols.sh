#!/usr/bin/env bash
# test_duplicate_symbols.sh BUILD_FOLDER NM PROGRAM...: no two objects in the static libraries of a program define the
# same symbol. The linker takes the first definition, and complains only if it also needs the other object.
set -euo pipefail
cd "$1"
nm=$2
status=0

for program in "${@:3}"; do
    mapfile -t libraries < <(ninja -t query "bin/$program" | sed -n 's/^ *| \([^/].*\.a\)$/\1/p' | sort -u)
    if [ ${#libraries[@]} -eq 0 ]; then
        echo "$program: found no static libraries in $PWD"
        exit 1
    fi
    # Names that begin with two underscores belong to the compiler and the sanitizers.
    "$nm" --portability --print-file-name --extern-only --defined-only "${libraries[@]}" | awk -v program="$program" '
        $3 !~ /^[BDRT]$/ || $2 ~ /^__/ { next }
        { sub(/:$/, "", $1); symbols++ }
        $2 in owner { print program ": " $2 " is in " owner[$2] " and in " $1; failed = 1 }
        { owner[$2] = $1 }
        END {
            if (!symbols) print program ": its libraries define no symbols"
            exit failed || !symbols
        }' || status=1
done
exit $status
