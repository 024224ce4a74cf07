#!/bin/bash
# shellcheck disable=SC2119,SC2317
# Three daily exports without a time of change: an order is 100, is changed to 80 by mistake, and is 100 again.
# Expected: 100, or a refusal that asks for the export's time.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
export_with() { printf '订单号,会员号,下单时间,订单金额\nA1001,M1,%s 10:00:00,%s\n' "$(day -1)" "$1" >"$2"; }
export_with 100 monday.csv
must oneidctl import monday.csv --guess --yes --out orders.yml
export_with 80 tuesday.csv
must oneidctl import tuesday.csv --map orders.yml
export_with 100 wednesday.csv
try oneidctl import wednesday.csv --map orders.yml
same_or_refused amount "$(of member:M1 'sum(order.amount, 30d)')" 100 80 'as-of|updated'
finish
