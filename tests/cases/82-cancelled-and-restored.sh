#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
file() { printf '订单号,买家手机号,下单时间,订单状态,实付金额,获得积分\n%s,%s,%s 20:00:00,%s,500,500\n' "$1" "$2" "$(day -9)" "$3" > "$t"/day.csv; }
ago=-4
for s in 已完成 已取消 已完成; do
    ago=$((ago + 1))
    file U82001 13900820001 $s
    oneidctl import "$t"/day.csv --guess --yes --as-of "$(day $ago)T06:00:00"
    file U82002 13900820002 $s
    oneidctl import "$t"/day.csv --guess --yes > "$t"/out 2>&1
done
is phone:13900820001 'count(order)' 1
is phone:13900820001 points 500
same 'without --as-of, the summary names the order' "$(grep -c 'differs.*U82002' "$t"/out)" 1
exit $bad
