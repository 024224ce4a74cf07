#!/bin/bash
# shellcheck disable=SC2119,SC2317
# The table of guides says that g001 is 王芳. A program asks for `guide = 王芳`, as the console lets a marketer do.
# Expected: 1 member, or a refusal that names g001.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
must oneidctl table set guides g001 name=王芳
send <<'END'
{"message_id":"m1","ids":{"member":"M1"},"traits":{"guide":"g001"}}
END
sleep 2
try oneidctl count 'guide = 王芳'
same_or_refused members "$(count 'guide = 王芳')" 1 '' g001
finish
