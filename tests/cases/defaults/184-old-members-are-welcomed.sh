#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A welcome automation runs. The brand imports its old members, and does not know of --backfill.
# Expected: no welcome gift, or a stop that asks whether the rows are history.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf 'when: "has(phone)"\nsteps: [{name: gift, add: {points: 100}}]\n' >welcome.yml
must oneidctl automation define welcome welcome.yml
{ echo 会员号,手机号,注册时间; for i in $(seq 10 59); do echo "M$i,139000100$i,2019-03-05"; done; } >members.csv
try oneidctl import members.csv --guess --yes
send <<'END'
{"message_id":"new","ids":{"member":"N1","phone":"13900020001"}}
END
has_gift() { [ "$(of member:N1 points)" = 100 ]; }
await has_gift
sleep 2
same 'gifts to old members' $(($(count 'points = 100') - 1)) 0
[ $status = 0 ] || grep -qiE 'backfill|history' said.log || exit 2
finish
