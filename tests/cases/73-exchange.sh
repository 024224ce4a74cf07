#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
oneidctl import - --in-flight 1 <<END
{"ids":{"member":"c73"},"counters":{"points":500},"event":{"name":"order","order_no":"X7301","amount":500,"lines":[{"sku":"SHIRT-S","qty":1,"amount":200},{"sku":"HAT","qty":1,"amount":300}]}}
{"ids":{"member":"c73"},"event":{"name":"order","order_no":"X7301","exchange":"E1","lines":[{"sku":"SHIRT-S","qty":-1,"amount":-200},{"sku":"SHIRT-M","qty":1,"amount":200}]}}
END
is member:c73 'sum(order.amount)' 500
is member:c73 points 500
is member:c73 'count(order.line where sku = "SHIRT-M")' 1
is member:c73 'count(order.line where sku = "SHIRT-S")' 0
exit $bad
