#!/bin/bash
# shellcheck disable=SC2119,SC2317
# The app sends an order with two lines, paid partly with 1,000 points. The warehouse then sends the same order with
# only its number and amount.
# Expected: 2 lines, and 200 points.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<END
{"message_id":"gift","ids":{"member":"M1"},"counters":{"points":1000}}
{"ids":{"member":"M1"},"spend":{"points":1000},"event":{"name":"order","order_no":"A1","amount":200,"lines":[{"sku":"N1","qty":1,"amount":120},{"sku":"D2","qty":1,"amount":80}]}}
END
echo '{"ids":{"member":"M1"},"event":{"name":"order","order_no":"A1","amount":200}}' >again.jsonl
try oneidctl import again.jsonl
is member:M1 'count(order.line, 30d)' 2
is member:M1 points 200
finish
