#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A member opts out, and her number is later freed. An old list still says yes for that number.
# Expected: nobody may be texted.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<END
{"message_id":"m1","ids":{"member":"M1","phone":"13900010001"},"consent":{"marketing.sms":false}}
END
must oneidctl free phone:13900010001 --yes
printf '手机号,短信\n13900010001,是\n' >old.csv
echo 'columns: {手机号: id phone, 短信: consent marketing.sms}' >old.yml
try oneidctl import old.csv --map old.yml
same 'members who may be texted' "$(count 'consent(marketing.sms)')" 0
finish
