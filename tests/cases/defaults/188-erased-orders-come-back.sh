#!/bin/bash
# shellcheck disable=SC2119,SC2317
# A member is erased at her request, and later joins again with the same phone. The shop's next full export still has
# her old order, and is imported with --as-of as the manual advises.
# Expected: the erased order stays away.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
send <<END
{"ids":{"phone":"13900010001"},"ts":"$(day -200)T10:00:00","event":{"name":"order","order_no":"A1001","amount":300}}
END
must oneidctl erase phone:13900010001 --yes
sleep 2
send <<'END'
{"message_id":"joins-again","ids":{"phone":"13900010001"},"traits":{"city":"上海"}}
END
printf '订单号,买家手机号,下单时间,订单金额\nA1001,13900010001,%s 10:00:00,300\n' "$(day -200)" >orders.csv
printf 'event: order\ncolumns: {订单号: field order_no, 买家手机号: id phone, 下单时间: time, 订单金额: field amount}\n' >orders.yml
try oneidctl import orders.csv --map orders.yml --as-of "$(day 0)T00:00:00"
is phone:13900010001 'count(order, ever)' 0
finish
