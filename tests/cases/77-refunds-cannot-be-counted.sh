#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
oneidctl import - --in-flight 1 <<END
{"ts":"$(day -40)T10:00:00","ids":{"member":"c77"},"event":{"name":"order","order_no":"N1","amount":300}}
{"ts":"$(day -2)T10:00:00","ids":{"member":"c77"},"event":{"name":"order","order_no":"N1","refund":"R1","amount":300}}
END
oneidctl import - --in-flight 1 <<END
{"ts":"$(day -40)T10:00:00","ids":{"member":"c77b"},"event":{"name":"order","order_no":"N2","amount":300}}
{"ts":"$(day -20)T10:00:00","ids":{"member":"c77b"},"event":{"name":"order","order_no":"N2","refund":"R1","amount":100}}
{"ids":{"member":"c77b"},"event":{"name":"order","order_no":"N2","void":true,"updated":"$(day -2)T10:00:00"}}
END
is member:c77 'sum(order.refund.amount, 7d)' 300
is member:c77 'count(order)' 0
is member:c77b 'sum(order.refund.amount, 7d)' 0
is member:c77b 'sum(order.refund.amount, 30d)' 100
is member:c77b 'sum(order.void.amount, 7d)' 200
exit $bad
