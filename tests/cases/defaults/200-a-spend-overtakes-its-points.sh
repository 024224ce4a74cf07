#!/bin/bash
# shellcheck disable=SC2119,SC2317
# 100 members have two phones each. A file earns and spends under the first phone, earns again, and then spends those
# points under the second phone.
# Expected: no row is rejected, as with --in-flight 1.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
for i in $(seq 1000 1099); do
    echo "{\"message_id\":\"l$i\",\"ids\":{\"member\":\"M$i\",\"phone\":[\"1390001$i\",\"1390002$i\"]}}"
done >members.jsonl
send <members.jsonl
for i in $(seq 1000 1099); do cat <<END
{"message_id":"a$i","ids":{"phone":"1390001$i"},"counters":{"points":10}}
{"message_id":"b$i","ids":{"phone":"1390001$i"},"spend":{"points":10}}
{"message_id":"c$i","ids":{"phone":"1390001$i"},"counters":{"points":100}}
{"message_id":"d$i","ids":{"phone":"1390002$i"},"spend":{"points":100}}
END
done >ledger.jsonl
try oneidctl import ledger.jsonl
same 'members with points left' "$(count 'points > 0')" 0
finish
