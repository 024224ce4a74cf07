#!/bin/bash
# shellcheck disable=SC2119,SC2317
# Tobacco earns no points. A new tobacco product is sold in the morning, and reaches the table of products at night.
# Expected: 0 points once the table has it. Got in 0.6: the 100 points stay.
. "$(dirname "$(readlink -f "$0")")/lib.sh"
init
sed -i 's|{counter: points, of: amount, rate: 1,|{counter: points, of: line.paid, rate: 1, where: "sku.category != 烟草",|' cluster.yml
up
send <<'END'
{"ids":{"member":"M1"},"event":{"name":"order","order_no":"A1","amount":100,"lines":[{"sku":"T9","qty":1,"amount":100}]}}
END
must oneidctl table set products T9 name=新烟 category=烟草
has_no_points() { [ "$(of member:M1 points)" = 0 ]; }
await has_no_points
is member:M1 points 0
finish
