#!/bin/bash
# shellcheck disable=SC2119,SC2317
# Two daily exports have the same order, unchanged. Each is imported with --as-of, as the manual advises.
# Expected: the history does not call the order corrected.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf '订单号,会员号,下单时间,订单金额\nA1001,M1,%s 10:00:00,100\n' "$(day -3)" >orders.csv
must oneidctl import orders.csv --guess --yes --out orders.yml --as-of "$(day -2)T06:00:00"
must oneidctl import orders.csv --map orders.yml --as-of "$(day -1)T06:00:00"
same corrected "$(oneidctl history member:M1 --json | grep -o '"corrected":[a-z]*' | cut -d: -f2)" false
finish
