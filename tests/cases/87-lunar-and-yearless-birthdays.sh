#!/bin/sh
# Run in the folder of a fresh cluster. It changes cluster.yml and the schema. Exits 1 if a value is wrong.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
schema() { sed "$1" cluster.yml > "$t"/c.yml && cat "$t"/c.yml > cluster.yml && oneidctl schema apply --yes || exit 1; }
schema '/{name: birth,/s/type: date/type: date, birthday: true/'
cat > "$t"/members.csv <<END
手机号,生日,生日类型
13900870001,1990-08-15,农历
13900870002,$(day 3 | cut -c6-),公历
13900870003,1990-08-15,公历
13900870004,1990-02-30,农历
END
oneidctl import "$t"/members.csv --guess --yes
is phone:13900870002 'anniversary(birth)' 3
echo '{"message_id":"c87","ids":{"phone":"13900870005"},"traits":{"birth":"lunar:--08-15"}}' | oneidctl import -
# The days until the next Mid-Autumn Festival.
for d in 2027-09-15 2028-10-03 2029-09-22 2030-09-12 2031-10-01; do
    left=$(( ($(date -u -d $d +%s) - $(date -u -d "$(day 0)" +%s)) / 86400 ))
    [ $left -ge 0 ] && break
done
is phone:13900870001 'anniversary(birth)' "$left"
is phone:13900870005 'anniversary(birth)' "$left"
is phone:13900870002 'coalesce(age(birth), -1)' -1
is phone:13900870003 'month(birth)' 8
is phone:13900870004 'anniversary(birth) >= 0' true
exit $bad
