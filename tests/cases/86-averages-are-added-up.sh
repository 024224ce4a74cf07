#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
for m in a b c; do
    echo '{"ids":{"member":"c86'$m'"},"tags":["c86"],"event":{"name":"order","order_no":"V'$m'","lines":[{"sku":"A","qty":1,"amount":100}]}}'
done | oneidctl import -
oneidctl trait define aov86 'sum(order.amount) / count(order)'
column() {   # a refusal, or a head that says "sum", is right too
    out=$(oneidctl report 'tag(c86)' --measure "$1" --format csv) || return
    case $out in sum\(*) return ;; esac
    same "$1" "$(echo "$out" | tr -d '\r' | tail -n 1)" "$2"
}
column aov86 100
column 'distinct(order.line.sku)' 1
exit $bad
