#!/bin/bash
# shellcheck disable=SC2119,SC2317
# An order file has numbers, statuses and times, and its amounts are in another file.
# Expected: 5 orders, or a stop that sends nothing.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
start
echo order_id,customer_id,order_status,order_purchase_timestamp,order_approved_at >orders.csv
for i in 1 2 3 4 5; do
    echo "e481f51cbdc54678b7cc49136f2d6af$i,9ef432eb6251297304e76186b10a928$i,delivered,$(day -$i) 10:56:33,$(day -$i) 11:07:15"
done >>orders.csv
try oneidctl import orders.csv --guess --yes
same_or_refused 'people/buyers' "$(count true)/$(count 'count(order, 30d) = 1')" 5/5 0/0 'order_id|amount'
finish
