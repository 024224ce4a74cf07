#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A cluster from a bare `oneidctl init` gets an opt-out.
# Expected: the no is stored.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
echo '{"message_id":"m1","ids":{"member":"M1","phone":"13900010001"},"consent":{"marketing.sms":false}}' >no.jsonl
try oneidctl import no.jsonl
same 'stored opt-outs' "$(oneidctl consent member:M1 --json 2>/dev/null | grep -c '"given":false')" 1
finish
