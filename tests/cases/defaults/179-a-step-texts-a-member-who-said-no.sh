#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A marketer defines a promotion, and forgets `consent`. One member has said no to all marketing.
# Expected: no post with her phone, or a refusal of the definition.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
init
receiver
up
printf 'when: "tag(sale)"\nsteps: [{name: offer, post: sms}]\n' >sale.yml
try oneidctl automation define sale sale.yml
if [ $status = 0 ]; then
    send <<'END'
{"message_id":"m1","ids":{"member":"M1","phone":"13900010001"},"consent":{"marketing":false},"tags":["sale"]}
{"message_id":"m2","ids":{"member":"M2","phone":"13900010002"},"consent":{"marketing":true},"tags":["sale"]}
END
    await grep -q 13900010002 posts.jsonl
    sleep 2
else
    grep -qi consent said.log || exit 2
fi
same 'posts to the member who said no' "$(grep -c 13900010001 posts.jsonl)" 0
finish
