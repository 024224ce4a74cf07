#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A cashier books an order of 300 on the wrong card. The shop corrects the buyer, and the next export has the same
# number, shop and time with the right card.
# Expected: sales of 300, or a refusal of the row.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
export_with() { printf '订单号,门店,会员号,下单时间,订单金额\nA1001,s01,%s,%s 10:00:00,300\n' "$1" "$(day -1)" >orders.csv; }
export_with M1
must oneidctl import orders.csv --guess --yes --out orders.yml
export_with M2
try oneidctl import orders.csv --map orders.yml
same sales "$(total 'sum(sum(order.amount, 30d))')" 300
same points "$(total 'sum(points)')" 300
finish
