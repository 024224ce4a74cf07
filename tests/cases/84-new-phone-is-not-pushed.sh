#!/bin/sh
# Run in the folder of a fresh cluster. Exits 1 if a value is wrong.
t=$(mktemp -d); trap 'rm -rf "$t"' EXIT; bad=0
same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
echo '{"message_id":"c84-1","ids":{"member":"c84","phone":"13900840001"},"tags":["sms"]}' | oneidctl import -
changes() { oneidctl watch --fields 'id(phone)' --once --cursor-file "$t"/cursor "$@" > "$t"/out; }
has() { grep -q "$1" "$t"/out && echo yes || echo no; }
changes --from start
echo '{"message_id":"c84-2","ids":{"member":"c84"},"current":{"phone":"13900840002"}}' | oneidctl import -
changes
same 'the new number is shown' "$(has 13900840002)" yes
same 'the old number is shown' "$(has 13900840001)" yes
oneidctl free phone:13900840001 --yes > /dev/null
changes
same 'after the free, the new number is shown' "$(has 13900840002)" yes
same 'after the free, the old number is shown' "$(has 13900840001)" no
exit $bad
