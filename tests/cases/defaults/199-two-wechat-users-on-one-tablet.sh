#!/bin/bash
# shellcheck disable=SC2119,SC2317
# Two customers sign in with WeChat on a shop's tablet, whose SDK has one anonymous id.
# Expected: 2 people.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
for who in a b; do
    must curl -fsS --noproxy '*' -u "$(cat keys/source-local.key):" -H 'Content-Type: application/json' "http://127.0.0.1:$port/v1/identify" \
        -d "{\"messageId\":\"login-$who\",\"anonymousId\":\"7f3c2a10-5b1e-4c55-9a77-0d6f1e2b3c4d\",\"traits\":{\"openid\":\"oWx-customer-$who\"}}"
done
same people "$(count 'has(openid)')" 2
finish
