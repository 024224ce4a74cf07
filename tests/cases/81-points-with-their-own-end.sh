#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
printf '会员卡号,可用积分,积分到期日\nc81a,800,%s\n' "$(day 20)" > "$t"/members.csv
oneidctl import "$t"/members.csv --guess --yes --as-of "$(day -1)T23:59:59"
echo '{"message_id":"c81-birthday","ids":{"member":"c81b"},"counters":{"points":300},"last_day":"'"$(day 5)"'"}' | oneidctl import -
is member:c81a 'expiring(points, 30d)' 800
is member:c81b 'expiring(points, 30d)' 300
exit $bad
