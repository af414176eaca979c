# A load balancer. controller.py starts HAProxy, and keeps it up to date.
set -eu
PATH=$PATH:/usr/local/sbin:/usr/sbin
needs haproxy python3 curl
[ -z "$CERTIFICATE" ] || [ -r "$CERTIFICATE" ] || lacks "readable $CERTIFICATE (option certificate)"
[ -n "${MARATHON_PACKAGE_TOKEN:-}" ] || fail "This mesos-marathon is too old for the package haproxy"
printf '%s\n' "$CONTROLLER" >controller.py
unset CONTROLLER
exec python3 controller.py
