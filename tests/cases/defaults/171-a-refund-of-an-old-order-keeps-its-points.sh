#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A member bought for 500 in the old system, and her opening balance of 800 holds those points. After the move she
# returns the goods.
# Expected: 300 points.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf '会员号,姓名,积分\nM1,王小一,800\n' >members.csv
must balances members.csv --guess --yes --backfill
send --backfill <<END
{"ids":{"member":"M1"},"ts":"$(day -5)T10:00:00","event":{"name":"order","order_no":"A1","amount":500}}
END
echo '{"ids":{"member":"M1"},"event":{"name":"order","order_no":"A1","refund":"R1","amount":500}}' >refund.jsonl
try oneidctl import refund.jsonl
is member:M1 points 300
finish
