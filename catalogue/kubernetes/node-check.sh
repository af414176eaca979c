# shellcheck shell=sh
# The `check` of a steady node. It exits with 12 while this machine has claims, which keeps the node here (../README.md).
claims=${NODE_FOLDER%/}/$(dirname "$MARATHON_APP_ID" | cut -c 2- | tr / _)/claims
[ -z "$(find "$claims/" data/claims/ -mindepth 1 -maxdepth 1 2>/dev/null)" ] || exit 12
