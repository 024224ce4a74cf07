# shellcheck shell=bash
# Shared set-up of the cases; sourced. A case is run as `NNN-name.sh PORT`, with oneid's programs on PATH.
# It uses PORT to PORT+3 and a temporary folder. Exit status: 0 right, 1 wrong, 2 the set-up failed.
# All people are made up.
set -u
port=${1:?usage: $0 PORT}
dir=$(mktemp -d) && cd "$dir" || exit 2
bad=0 children='' status=0

clean_up() {
    [ ! -d data ] || oneidctl down >/dev/null 2>&1
    for pid in $children; do kill "$pid" 2>/dev/null; wait "$pid" 2>/dev/null; done
    cd / && rm -rf "$dir"
}
trap clean_up EXIT
trap 'exit 2' INT TERM

# A step of the set-up, which must work.
must() { "$@" >must.log 2>&1 || { echo "set-up failed: $*"; cat must.log; exit 2; }; }
# One node and one shard.
init() { must oneidctl init --port "$port" --members 1000; }
up() { must oneidctl up; }
start() { init; up; }
# Events from standard input, in their order.
send() { must oneidctl import - --in-flight 1 "$@"; }
# The step under test. It may refuse: $status has its exit status, and said.log its words.
try() { "$@" >said.log 2>&1; status=$?; [ -z "${VERBOSE:-}" ] || cat said.log; echo "exit status of the step: $status"; }
# Imports a list of opening balances with the time of its export.
balances() { oneidctl import "$@" --as-of "$(day -1)T23:59:59"; }
# The day that is N days from today, in the cluster's zone.
day() { TZ=Asia/Shanghai date -d "$1 days" +%F; }
# One measure of one person, or `nobody`.
of() { oneidctl get "$1" --fields "($2)" --json 2>/dev/null | python3 -c '
import json, sys
try: value, = json.load(sys.stdin)["measures"].values()
except ValueError: value = "nobody"
print(value)'; }
count() { oneidctl count "$1" 2>/dev/null | cut -d' ' -f1; }
# A measure, added up over all members.
total() { oneidctl report true --measure "$1" --json | python3 -c '
import json, sys
rows = json.load(sys.stdin)["rows"]
print(rows and rows[0][-1] or 0)'; }

same() { echo "$1: got $2, right is $3"; [ "$2" = "$3" ] || bad=1; }
is() { same "$2 of $1" "$(of "$1" "$2")" "$3"; }
# For unclear input: NAME GOT RIGHT UNTOUCHED WORD. A refusal is right too, if it has left
# the value UNTOUCHED and its message matches WORD.
same_or_refused() {
    if [ "$status" != 0 ] && [ "$2" = "$4" ] && grep -qiE "$5" said.log; then echo "$1: refused, and $2 stays"
    else same "$1" "$2" "$3"; fi
}

# Adds the webhook `sms` (with further keys in $1) to cluster.yml, and starts its receiver on PORT+3.
receiver() {
    (umask 077; echo "whsec_$(head -c 32 /dev/urandom | base64)" >sms.secret)
    printf 'webhooks:\n  - {name: sms, url: "http://127.0.0.1:%s/", secret_file: sms.secret, ids: [phone]%s}\n' \
        $((port + 3)) "${1:+, $1}" >>cluster.yml
    : >posts.jsonl
    python3 -c '
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        with open("posts.jsonl", "ab") as out:
            out.write(self.rfile.read(int(self.headers["Content-Length"])) + b"\n")
        self.send_response_only(204)
        self.end_headers()
HTTPServer(("127.0.0.1", int(sys.argv[1])), Receiver).serve_forever()' $((port + 3)) &
    children="$children $!"
    export no_proxy=127.0.0.1
}
# Repeats a command for up to three minutes, until it succeeds.
await() { for _ in $(seq 900); do "$@" >/dev/null 2>&1 && return; sleep 0.2; done; echo "set-up failed: waited for $*"; exit 2; }
finish() { exit $bad; }
