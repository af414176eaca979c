# shellcheck shell=sh disable=SC2154 # etcd.sh puts `address` before it
# The file `backup` in etcd's sandbox. It writes a backup of that member to the standard output, once it has all of it.
# It needs no etcdctl: etcd sends the data as lines of JSON, and their SHA-256 at the end.
set -eu
umask 077
cd "$(dirname "$0")"
if [ -t 1 ]; then
    echo "A backup is no text: send it to a file" >&2
    exit 2
fi
file=$(mktemp backup.XXXXXX)
trap 'rm -f "$file"' EXIT
curl -fsS --noproxy '*' --connect-timeout 10 --speed-limit 1 --speed-time 60 -d '{}' \
    --cacert keys/store.crt --cert keys/store-client.crt --key keys/store-client.key "https://$address/v3/maintenance/snapshot" |
    tr -d ' ' | LC_ALL=C grep -o '"blob":"[^"]*' | cut -c 9- | base64 -d >"$file"
if [ "$(head -c -32 "$file" | openssl dgst -sha256 -binary | base64)" != "$(tail -c 32 "$file" | base64)" ]; then
    echo "etcd at $address has not sent a whole backup" >&2
    exit 1
fi
cat "$file"
