#!/usr/bin/env bash
# Installs liboneid to a folder of its own and builds the examples against it as an outsider does: with
# CMake's find_package, and with pkg-config. Usage: test_install.sh BUILD SOURCE CC [CFLAG ...]
set -euo pipefail
build=$1 source=$2 cc=$3
shift 3
flags="$*"
prefix=$(mktemp -d)
trap 'rm -rf "$prefix"' EXIT

for component in library headers; do
    cmake --install "$build/client" --component $component --prefix "$prefix/first" >/dev/null
done
cmake --install "$build/proto" --prefix "$prefix/first" >/dev/null
mv "$prefix/first" "$prefix/usr"

# Nothing but the client and the contract is installed, and nothing but its API shows.
find "$prefix/usr" -type f -o -type l | sed "s|$prefix/usr/||" | sort >"$prefix/files"
if grep -vE '^(include/oneid/((oneid|segments|people|admin|automations|consent|coupon_kinds|coupons|directory|history|imports|report|sidebar|tables)\.h|v1/[a-z_]+\.proto)|lib.*/(liboneid\.so(\.[0-9.]+)?|cmake/oneid/oneid[A-Za-z-]*\.cmake|pkgconfig/oneid\.pc))$' "$prefix/files"; then
    echo "installed, but not of the client" >&2
    exit 1
fi
library=$(find "$prefix/usr" -name liboneid.so)
export PKG_CONFIG_PATH=${library%/*}/pkgconfig
version=$(pkg-config --modversion oneid)
readelf -d "$library" | grep -F "soname: [liboneid.so.0.2]"
nm -D --defined-only "$library" | awk '$NF !~ /^ONEID_/ {print $NF}' >"$prefix/versioned"
if grep -vF "@@ONEID_" "$prefix/versioned"; then
    echo "exported without a symbol version" >&2
    exit 1
fi
sed 's/@.*//' "$prefix/versioned" | sort >"$prefix/symbols"
if grep -v '^oneid_' "$prefix/symbols"; then
    echo "exported, but not of the API" >&2
    exit 1
fi
grep -ohE '\boneid_[a-z0-9_]+\(' "$prefix"/usr/include/oneid/*.h | tr -d '(' | sort -u >"$prefix/declared"
if ! diff "$prefix/symbols" "$prefix/declared"; then
    echo "the headers and the library differ: see client/oneid.map" >&2
    exit 1
fi

# The contract is complete, and compiles where it is installed.
diff -r "$source/proto/oneid/v1" "$prefix/usr/include/oneid/v1"
protoc-c -I"$(pkg-config --variable=includedir oneid)" --c_out="$prefix" oneid/v1/{envelope,client,status,cluster}.proto

# CMake
cmake -S "$source/client/example" -B "$prefix/build" -G Ninja -DCMAKE_PREFIX_PATH="$prefix/usr" \
    -DCMAKE_C_COMPILER="$cc" -DCMAKE_C_FLAGS="$flags" >/dev/null
cmake --build "$prefix/build" >/dev/null
for program in ingest lookup watch; do
    [[ $("$prefix/build/$program" 2>&1) == *"usage: $program"* ]]
done

# pkg-config, with the line of the documentation. Headers, library and oneid.pc have one version.
cd "$prefix"
cat >app.c <<'END'
#include <oneid/admin.h>
#include <oneid/history.h>
#include <oneid/people.h>
#include <oneid/report.h>
#include <oneid/segments.h>
#include <oneid/sidebar.h>
#include <oneid/automations.h>
#include <oneid/coupons.h>
#include <oneid/coupon_kinds.h>
#include <oneid/directory.h>
#include <oneid/consent.h>
#include <oneid/imports.h>
#include <oneid/tables.h>
#include <stdio.h>
int main(void)
{
    printf("%d.%d.%d %s", ONEID_VERSION_MAJOR, ONEID_VERSION_MINOR, ONEID_VERSION_PATCH, oneid_version());
}
END
line=$(grep '^cc app.c .*pkg-config' "$source/docs/reference/client.md")
eval "\"$cc\" $flags ${line#cc }"
[ "$(LD_LIBRARY_PATH=${library%/*} ./a.out)" = "$version $version" ]

# The examples stay short.
for limit in lookup.c:100 ingest.c:110 watch.c:70 orders.py:35; do
    [ "$(wc -l <"$source/client/example/${limit%:*}")" -le "${limit#*:}" ] || { echo "too long: $limit" >&2; exit 1; }
done
