#!/bin/bash
# shellcheck disable=SC2119,SC2317
# Two shops' tills both count their receipts from 1. A member buys in both, a week apart, and both receipts are
# 000123.
# Expected: sales of 500, or a refusal of the second order.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<END
{"ids":{"member":"M1"},"ts":"$(day -8)T10:00:00","event":{"name":"order","order_no":"000123","shop":"s01","amount":300}}
END
cat >second.jsonl <<END
{"ids":{"member":"M1"},"ts":"$(day -1)T15:00:00","event":{"name":"order","order_no":"000123","shop":"s02","amount":200}}
END
try oneidctl import second.jsonl
same_or_refused sales "$(of member:M1 'sum(order.amount, 30d)')" 500 300 shop
finish
