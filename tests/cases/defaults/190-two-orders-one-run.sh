#!/bin/bash
# shellcheck disable=SC2119,SC2317
# An automation gives 10 points for each order. A till uploads its day at closing, and a member has two orders in it.
# A third order, from the day before, arrives late from another shop.
# Expected: 30 points.
# shellcheck source=lib.sh
. "$(dirname "$(readlink -f "$0")")/lib.sh"
init
sed -i 's|^traits:|&\n  - {name: stamps, type: counter}|' cluster.yml
up
printf 'when: "last(order) >= 7d ago"\nonce: order\nsteps: [{name: stamp, add: {stamps: 10}}]\n' >stamp.yml
must oneidctl automation define stamp stamp.yml
send <<END
{"ids":{"member":"M1"},"ts":"$(day -1)T10:00:40","event":{"name":"order","order_no":"A2","amount":50}}
{"ids":{"member":"M1"},"ts":"$(day -1)T10:00:10","event":{"name":"order","order_no":"A1","amount":60}}
END
has_stamp() { [ "$(count "stamps >= 10")" = "$1" ]; }
await has_stamp 1
send <<END
{"ids":{"member":"M1"},"ts":"$(day -2)T10:00:00","event":{"name":"order","order_no":"B1","amount":70}}
{"ids":{"member":"M2"},"event":{"name":"order","order_no":"C1","amount":70}}
END
await has_stamp 2
has_three() { [ "$(count "stamps >= 30")" = 1 ]; }
await has_three
is member:M1 stamps 30
finish
