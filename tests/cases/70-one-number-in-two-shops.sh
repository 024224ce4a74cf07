#!/bin/sh
# Run in the folder of a fresh cluster. It changes cluster.yml and the schema. Exits 1 if a value is wrong.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
schema() { sed "$1" cluster.yml > "$t"/c.yml && cat "$t"/c.yml > cluster.yml && oneidctl schema apply --yes || exit 1; }
schema 's/^    key: order_no$/    key: [shop, order_no]\n    key_default: {shop: 旗舰店}/; s/fields: {order_no: text,/fields: {shop: enum, order_no: text,/'
cat > "$t"/both.csv <<END
店铺名称,订单号,买家手机号,下单时间,订单状态,实付金额
旗舰店,100231,13900700001,$(day -20) 10:00:00,已完成,300
奥莱店,100231,13900700001,$(day -5) 11:00:00,已完成,80
END
oneidctl import "$t"/both.csv --guess --yes
oneidctl import - --in-flight 1 <<END
{"source":"shop_a","ts":"$(day -20)T10:00:00","ids":{"member":"c70"},"event":{"name":"order","shop":"a","order_no":"#1001","amount":300}}
{"source":"shop_b","ts":"$(day -5)T10:00:00","ids":{"member":"c70"},"event":{"name":"order","shop":"b","order_no":"#1001","amount":80}}
END
is phone:13900700001 'count(order)' 2
is phone:13900700001 'sum(order.amount)' 380
is member:c70 'count(order)' 2
is member:c70 'sum(order.amount)' 380
exit $bad
