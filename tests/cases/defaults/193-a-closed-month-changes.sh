#!/bin/bash
# shellcheck disable=SC2119,SC2317
# Finance has booked a month at 1000. Then the shop's export shows a refund of 400 in the order's own row.
# Expected: the closed month stays 1000, and the -400 is booked today.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf 'event: order\ncolumns: {订单号: field order_no, 会员号: id member, 下单时间: time, 订单金额: field amount, 退款金额: refunded}\n' >orders.yml
export_with() { printf '订单号,会员号,下单时间,订单金额,退款金额\nA1001,M1,%s 10:00:00,1000,%s\n' "$(day -70)" "$1" >orders.csv; }
export_with 0
must oneidctl import orders.csv --map orders.yml --backfill
export_with 400
try oneidctl import orders.csv --map orders.yml
same 'booked in the closed month' "$(oneidctl report true --of order.entry --during "$(day -71)..$(day -69)" --measure 'sum(order.entry.amount)' | tail -1 | tr -d ' ')" 1000
is member:M1 'sum(order.amount, 365d)' 600
finish
