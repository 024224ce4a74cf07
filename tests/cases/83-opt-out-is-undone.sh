#!/bin/sh
# Run in the folder of a fresh cluster. It changes cluster.yml and the schema. Exits 1 if a value is wrong.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | sed -n 's/.*"measures":{"[^:]*":"*\([^}"]*\).*/\1/p' | grep . || echo nobody; }
is() { same "$1 $2" "$(of "$1" "$2")" "$3"; }
schema() { sed "$1" cluster.yml > "$t"/c.yml && cat "$t"/c.yml > cluster.yml && oneidctl schema apply --yes || exit 1; }
schema 's/^currency: CNY$/&\nconsents: {marketing: [email, sms]}/'
oneidctl import - --in-flight 1 <<END
{"message_id":"c83-1","ts":"$(day -20)T10:00:00","ids":{"email":"c83a@example.org"},"tags":["newsletter"],"consent":{"marketing.email":{"given":true,"at":"$(day -20)T10:00:00"}}}
{"message_id":"c83-2","ts":"$(day -5)T10:00:00","ids":{"email":"c83a@example.org"},"tags":{"remove":["newsletter"]},"consent":{"marketing.email":{"given":false,"at":"$(day -5)T10:00:00"}}}
{"message_id":"c83-3","ts":"$(day -20)T10:00:00","ids":{"email":"c83b@example.org"},"tags":["newsletter"]}
{"message_id":"c83-4","ts":"$(day -20)T10:00:00","ids":{"email":"c83d@example.org"},"consent":{"marketing.email":{"given":true,"at":"$(day -20)T10:00:00"}}}
END
oneidctl erase email:c83b@example.org --yes > /dev/null
printf 'Email,City,Accepts Email Marketing\nc83a@example.org,苏州,yes\nc83b@example.org,无锡,yes\nc83e@example.org,常州,yes\n' > "$t"/till.csv
printf 'Email,Email Marketing Consent,Email Suppressions\nc83c@example.org,SUBSCRIBED,SPAM_COMPLAINT\n' > "$t"/service.csv
printf 'Email Address,UNSUB_TIME,UNSUB_REASON\nc83d@example.org,%s 10:00:00,NORMAL\n' "$(day -5)" > "$t"/left.csv
for f in till service left; do oneidctl import "$t"/$f.csv --guess --yes; done
is email:c83a@example.org 'consent(marketing.email)' false
is email:c83b@example.org 'consent(marketing.email)' nobody
is email:c83c@example.org 'consent(marketing.email)' false
is email:c83d@example.org 'consent(marketing.email)' false
is email:c83e@example.org 'consent(marketing.email)' true

# A merge with an older yes keeps the no. A later, dated yes lifts one.
oneidctl import - --in-flight 1 <<END
{"message_id":"c83-5","ids":{"member":"c83m"},"consent":{"marketing.email":{"given":true,"at":"$(day -10)T10:00:00"}}}
{"message_id":"c83-6","ids":{"member":"c83m","email":"c83a@example.org"}}
{"message_id":"c83-7","ids":{"email":"c83d@example.org"},"consent":{"marketing.email":{"given":true,"at":"$(day -1)T10:00:00"}}}
END
is member:c83m 'consent(marketing.email)' false
is email:c83d@example.org 'consent(marketing.email)' true

# Tags: a list takes back its own no, and nobody else's.
printf 'columns:\n  Email: id email\n  News: tag newsletter\naccept: {consent_as_tag News: yes}\n' > "$t"/tags.yml
week=0
for word in yes no yes; do
    week=$((week + 1))
    printf 'Email,News,Week\nc83f@example.org,%s,%s\nc83a@example.org,yes,%s\n' $word $week $week > "$t"/week.csv
    oneidctl import "$t"/week.csv --map "$t"/tags.yml
done
is email:c83f@example.org 'tag(newsletter)' true
is email:c83a@example.org 'tag(newsletter)' false
exit $bad
