#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A list has a wrong column of cities, and a true opt-out. The operator undoes the import with --yes.
# Expected: she stays opted out, or the undo refuses until it is told what to do with opt-outs.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<END
{"message_id":"m1","ids":{"member":"M1","phone":"13900010001"},"consent":{"marketing.sms":{"given":true,"at":"$(day -100)T10:00:00"}}}
END
printf '会员号,城市,短信\nM1,女,已退订\n' >list.csv
echo 'columns: {会员号: id member, 城市: trait city, 短信: consent marketing.sms}' >list.yml
must oneidctl import list.csv --map list.yml --json
id=$(grep -o '"import":{"id":"\?[0-9a-z]*' must.log | grep -o '[0-9a-z]*$')
[ "$(count 'consent(marketing.sms)')" = 0 ] || exit 2
try oneidctl import undo "$id" --yes
same 'members who may be texted' "$(count 'consent(marketing.sms)')" 0
finish
