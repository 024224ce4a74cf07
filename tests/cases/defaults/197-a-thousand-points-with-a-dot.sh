#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A semicolon file writes 1.200 points and 1.299,50 yuan. The second column settles the decimal mark.
# Expected: 1200 points.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf 'member;points;total spent\nM1;1.200;1.299,50\nM2;35;80,00\n' >members.csv
try balances members.csv --guess --yes
is member:M1 points 1200
finish
