#!/bin/bash
# shellcheck disable=SC2119,SC2317
# The CRM sends the same undated list each night. During the day, a member agrees to SMS on the web, gives a new
# phone, and is handed over from guide g1 to g2. The next list differs only by a new member.
# Expected: the unchanged row changes nothing.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf '会员号,手机号,导购,短信\nM1,13900010001,g1,否\n' >monday.csv
cat >list.yml <<'END'
source: crm
columns: {会员号: id member, 手机号: id phone, 导购: trait guide, 短信: consent marketing.sms}
END
must oneidctl import monday.csv --map list.yml
sleep 2
send <<END
{"message_id":"web1","source":"web","ids":{"member":"M1"},"consent":{"marketing.sms":{"given":true,"at":"$(date -u +%FT%TZ)"}}}
END
must oneidctl update 'guide = g1' --set guide=g2 --job handover
[ "$(count 'guide = g2 and consent(marketing.sms)')" = 1 ] || exit 2
sleep 2
{ cat monday.csv; echo M2,13900010002,g1,否; } >tuesday.csv
try oneidctl import tuesday.csv --map list.yml
is member:M1 guide g2
same 'members who may be texted' "$(count 'consent(marketing.sms)')" 1
finish
