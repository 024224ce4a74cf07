#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
oneidctl import - --in-flight 1 <<END
{"ids":{"member":"c75a"},"event":{"name":"order","order_no":"G1","amount":400,"lines":[{"sku":"T","qty":1,"amount":300},{"sku":"T","qty":1,"amount":0},{"sku":"U","qty":1,"amount":100}]}}
{"ids":{"member":"c75a"},"event":{"name":"order","order_no":"G1","refund":"R1","lines":[{"sku":"T","qty":1,"amount":0}]}}
{"ids":{"member":"c75b"},"event":{"name":"order","order_no":"G2","amount":400,"lines":[{"sku":"T","qty":1,"amount":0},{"sku":"T","qty":1,"amount":300},{"sku":"U","qty":1,"amount":100}]}}
{"ids":{"member":"c75b"},"event":{"name":"order","order_no":"G2","refund":"R1","lines":[{"sku":"T","qty":1,"amount":300}]}}
{"ids":{"member":"c75c"},"event":{"name":"order","order_no":"G3","amount":900,"lines":[{"sku":"A","category":"tea","qty":1,"amount":700},{"sku":"B","category":"cup","qty":1,"amount":200}]}}
{"ids":{"member":"c75c"},"event":{"name":"order","order_no":"G3","refund":"R1","lines":[{"sku":"A","qty":1}]}}
END
is member:c75a 'sum(order.line.amount)' 400
is member:c75b 'sum(order.line.qty)' 2
is member:c75c 'count(order where category = tea)' 0
exit $bad
