#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A member list has a lunar birthday, and one without a year.
# Expected: 3 members with a birthday.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
printf '会员号,生日\nM1,1990-05-01\nM2,农历8月15日\nM3,12月31日\n' >members.csv
printf 'columns: {会员号: id member, 生日: trait birth}\n' >members.yml
try oneidctl import members.csv --map members.yml
same 'members with a birthday' "$(count 'exists(birth)')" 3
finish
