#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A till sends `total` where the schema has `amount`.
# Expected: a refusal that names `total`, or an order of 300.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
echo '{"ids":{"member":"M1"},"event":{"name":"order","order_no":"A1","shop":"s01","total":300}}' >order.jsonl
try oneidctl import order.jsonl
same_or_refused 'orders/sales' "$(total 'sum(count(order, 30d))')/$(total 'sum(sum(order.amount, 30d))')" 1/300 0/0 total
finish
