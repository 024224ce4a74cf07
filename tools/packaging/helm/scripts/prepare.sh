#!/bin/sh
# Runs before Helm changes anything. /new has the coming cluster file, /old the present one, and /all the keys.
set -eu
refuse() { echo "refused: $*" >&2; exit 1; }

check_founding() {
    for key in cluster shards replicas; do
        [ "$(grep "^$key:" /old/cluster.yml)" = "$(grep "^$key:" cluster.yml)" ] ||
            refuse "config.$key cannot change. For shards and replicas, use 'oneidctl rebalance'"
    done
}

check_nodes() {
    cp /old/cluster.yml old.yml
    list=$(oneidctl node list -c old.yml --json) ||
        refuse "the cluster does not answer. If this change is the remedy, add --no-hooks"
    for id in $(echo "$list" | grep -o '"node": *[0-9]*' | tr -dc '0-9\n'); do
        [ "$id" -le "$NODES" ] ||
            refuse "node $id is still in the cluster. Run 'oneidctl node remove $id --wait' before you lower nodes.count"
        grep -F -- "-node-$id." /old/readyz >url || continue # this change brings its pod back
        curl -fsS -m 5 --retry 3 --retry-all-errors -K url >/dev/null ||
            refuse "node $id is not ready, so a restart may take a majority. If this change is the remedy, add --no-hooks"
    done
}

drop_keys_of_removed_nodes() {
    id=$((NODES + 1))
    while [ -e keys/node-$id.key ]; do
        rm keys/node-$id.*
        sed -i "/ node-$id\$/d" keys/allowed
        id=$((id + 1))
    done
}

make_keys() {
    oneidctl keygen --all
    [ -e keys/sources.yml ] || echo '[]' >keys/sources.yml
    [ -e keys/backup-archive.secret ] || od -An -vN32 -tx1 /dev/urandom | tr -d ' \n' >keys/backup-archive.secret
    printf 'apiVersion: v1\nkind: Secret\nmetadata: {name: %s}\ndata:\n' "$SECRET" >secret.yml
    for file in keys/*; do echo "  \"${file#*/}\": \"$(base64 -w0 "$file")\""; done >>secret.yml
    account=/var/run/secrets/kubernetes.io/serviceaccount
    echo "Authorization: Bearer $(cat $account/token)" |
        curl -fsS -m 60 -o /dev/null --cacert $account/ca.crt -X PATCH -H @- --data-binary @secret.yml \
            -H 'Content-Type: application/apply-patch+yaml' \
            "https://kubernetes.default.svc/api/v1/namespaces/$(cat $account/namespace)/secrets/$SECRET?fieldManager=oneid&force=true"
}

umask 077
mkdir -p /work/oneid/keys
cd /work/oneid
ln -s keys trust
install -m 600 /new/* .
for file in /all/*; do [ ! -e "$file" ] || install -m 600 "$file" keys; done
oneidctl config >/dev/null
if [ -e /old/cluster.yml ] || [ "$RESTORING" = true ] || [ "$MAKE_KEYS" != true ]; then
    [ -e keys/allowed ] || refuse "the Secret $SECRET is missing, or has no list of allowed keys. Make it from your copy"
fi
if [ -e /old/cluster.yml ] && [ "$RESTORING" != true ]; then
    check_founding
    check_nodes
    drop_keys_of_removed_nodes
fi
[ "$MAKE_KEYS" != true ] || make_keys
