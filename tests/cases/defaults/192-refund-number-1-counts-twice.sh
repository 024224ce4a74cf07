#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A shop's first refund has the id 1. The next export has the same two refunds with the times of their completion.
# Expected: both orders of 300 are worth 200.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<END
{"ids":{"member":"M1"},"ts":"$(day -3)T10:00:00","event":{"name":"order","order_no":"A1","amount":300}}
{"ids":{"member":"M2"},"ts":"$(day -3)T10:00:00","event":{"name":"order","order_no":"A2","amount":300}}
END
printf 'event: order\ncolumns: {refund_id: refund, order_no: field order_no, member: id member, refunded_at: time, amount: field amount}\n' >refunds.yml
export_with() { printf 'refund_id,order_no,member,refunded_at,amount\n1,A1,M1,%s,100\n2,A2,M2,%s,100\n' "$1" "$1" >refunds.csv; }
export_with "$(day -2) 10:00:00"
must oneidctl import refunds.csv --map refunds.yml
export_with "$(day -1) 09:00:00"
try oneidctl import refunds.csv --map refunds.yml
is member:M2 'sum(order.amount, 30d)' 200
is member:M1 'sum(order.amount, 30d)' 200
finish
