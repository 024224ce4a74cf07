#!/bin/sh
# Run in the folder of a fresh cluster. It changes cluster.yml and the schema. Exits 1 if a value is wrong.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
schema() { sed "$1" cluster.yml > "$t"/c.yml && cat "$t"/c.yml > cluster.yml && oneidctl schema apply --yes || exit 1; }
schema '/{name: points,/s/ledger: true/ledger: true, pending_days: 14/'
oneidctl import - --in-flight 1 <<END
{"ids":{"member":"c80"},"counters":{"points":500},"event":{"name":"order","order_no":"W1","amount":500}}
{"message_id":"c80-gift","ids":{"member":"c80"},"spend":{"points":500}}
{"ts":"$(day -14)T10:00:00","ids":{"member":"c80b"},"counters":{"points":70},"event":{"name":"order","order_no":"W2","amount":70}}
END
is member:c80 'pending(points)' 500
is member:c80 points 0
is member:c80b points 70
echo '{"ids":{"member":"c80"},"event":{"name":"order","order_no":"W1","refund":"R1"}}' | oneidctl import -
is member:c80 'pending(points)' 0
is member:c80 points 0
exit $bad
