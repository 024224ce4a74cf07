#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A developer writes a mapping by hand, as in the manual's first example. Of three orders, one is completed (100), one
# was refused at the door (200), and one has only a deposit (300).
# Expected: sales of 100.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
cat >orders.csv <<END
订单号,会员号,下单时间,订单金额,订单状态
A1001,M1,$(day -1) 10:00:00,100,已完成
A1002,M1,$(day -1) 11:00:00,200,已拒收
A1003,M1,$(day -1) 12:00:00,300,已付定金
END
cat >orders.yml <<'END'
event: order
columns: {订单号: field order_no, 会员号: id member, 下单时间: time, 订单金额: field amount, 订单状态: void}
END
try oneidctl import orders.csv --map orders.yml
same sales "$(total 'sum(sum(order.amount, 30d))')" 100
finish
