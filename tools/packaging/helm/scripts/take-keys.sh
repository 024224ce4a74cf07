#!/bin/sh
# Copies the keys of the component $1 with the id $2. A mounted Secret has all keys, and a group may read it.
set -eu
mkdir -p /own/keys
cd /all
for file in *; do
    case $1:$file in
    "$1:$1-$2.key" | "$1:$1.key") ;;
    gateway:gateways.secret | gateway:accounts.yml | backup:backup-archive.secret) ;;
    admin:backup.key | admin:feed.key | admin:source-*.key | admin:*.secret) ;;
    node:backup-archive.secret) [ "$RESTORING" = true ] || continue ;;
    router:gateways.secret | router:backup-archive.secret) continue ;;
    router:*.secret) ;;
    *) continue ;;
    esac
    install -m 600 "$file" /own/keys
done
[ -e "$1${2:+-$2}.key" ] || { echo "the Secret has no $1${2:+-$2}.key: run helm upgrade with its hooks" >&2; exit 1; }
