#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A brand moves in: first its members with their balances, then last year's orders, as a backfill. The balance of 800
# already holds the points of the old order of 500.
# Expected: 800 points, and the order counts in the sales.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf '会员号,姓名,积分\nM1,王小一,800\n' >members.csv
must balances members.csv --guess --yes --backfill
printf '订单号,会员号,下单时间,订单金额\nA1001,M1,%s 10:00:00,500\n' "$(day -90)" >orders.csv
try oneidctl import orders.csv --guess --yes --backfill
is member:M1 points 800
is member:M1 'sum(order.amount, 365d)' 500
finish
