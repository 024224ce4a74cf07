#!/bin/bash
# shellcheck disable=SC2119,SC2317
# Two members have confirmed their phones. Then a cashier mistypes the first one's phone on an order, and a list
# without times brings the second one's former phone.
# Expected: texts still go to 13900010001 and 13900020001.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<END
{"message_id":"m1","ts":"$(day -30)T10:00:00","ids":{"member":"M1"},"current":{"phone":"13900010001"},"consent":{"marketing.sms":true}}
{"message_id":"m2","ts":"$(day -30)T10:00:00","ids":{"member":"M2"},"current":{"phone":"13900020001"},"consent":{"marketing.sms":true}}
{"source":"till","ids":{"member":"M1","phone":"13900010007"},"event":{"name":"order","order_no":"A1","amount":60}}
END
printf '会员号,手机号\nM2,13900020009\n' >members.csv
try oneidctl import members.csv --guess --yes
texted() { oneidctl export true --ids member,phone --consent marketing.sms --raw | grep -w "$1" | grep -o '+86[0-9]*' | head -1; }
same 'texts to M1' "$(texted M1)" +8613900010001
same 'texts to M2' "$(texted M2)" +8613900020001
finish
