#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
oneidctl import - <<END
{"ids":{"member":"c85a"},"tags":["c85"],"event":{"name":"order","order_no":"S1","lines":[{"sku":"A","qty":1,"amount":300},{"sku":"B","qty":1,"amount":100}]}}
{"ids":{"member":"c85b"},"tags":["c85"],"event":{"name":"order","order_no":"S2","lines":[{"sku":"A","qty":1,"amount":200}]}}
END
same 'by SKU' "$(oneidctl report 'tag(c85)' --of order.line --by order.line.sku --measure 'sum(order.line.amount)' --format csv | tr -d '\r' | tail -n +2 | xargs)" 'A,500 B,100'
same 'this week' "$(oneidctl report 'tag(c85)' --measure 'sum(order.amount, this_week)' --format csv | tr -d '\r' | tail -n 1)" 600
exit $bad
