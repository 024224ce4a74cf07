#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A member pays an order of two equal items partly with 1,000 points, and returns one item.
# Expected: 500 points come back, so she has 600.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<'END'
{"message_id":"gift","ids":{"member":"M1"},"counters":{"points":1000}}
{"ids":{"member":"M1"},"spend":{"points":1000},"event":{"name":"order","order_no":"A1","amount":200,"lines":[{"sku":"N1","qty":2,"amount":200}]}}
END
echo '{"ids":{"member":"M1"},"event":{"name":"order","order_no":"A1","refund":"R1","amount":100,"lines":[{"sku":"N1","qty":1}]}}' >refund.jsonl
try oneidctl import refund.jsonl
is member:M1 points 600
finish
