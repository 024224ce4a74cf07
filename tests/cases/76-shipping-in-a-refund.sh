#!/bin/sh
# Run in the folder of a fresh cluster. It changes cluster.yml and the schema. Exits 1 if a value is wrong.
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
schema() { sed "$1" cluster.yml > "$t"/c.yml && cat "$t"/c.yml > cluster.yml && oneidctl schema apply --yes || exit 1; }
schema 's/^    key: order_no$/&\n    charges: [shipping]/; s/fields: {order_no: text,/fields: {order_no: text, shipping: money,/'
oneidctl import - --in-flight 1 <<END
{"ids":{"member":"c76a"},"counters":{"points":200},"event":{"name":"order","order_no":"H1","amount":212,"shipping":12,"lines":[{"sku":"A","qty":1,"amount":200}]}}
{"ids":{"member":"c76a"},"event":{"name":"order","order_no":"H1","refund":"R1","amount":200,"lines":[{"sku":"A","qty":1}]}}
{"ids":{"member":"c76b"},"event":{"name":"order","order_no":"H2","amount":282,"shipping":12,"lines":[{"sku":"A","qty":5,"amount":300}]}}
{"ids":{"member":"c76b"},"event":{"name":"order","order_no":"H2","refund":"R1","lines":[{"sku":"A","qty":2}]}}
END
is member:c76a points 0
is member:c76b 'sum(order.amount)' 174
exit $bad
