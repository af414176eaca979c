# A load balancer. controller.py starts HAProxy, and keeps it up to date.
set -eu
PATH=$PATH:/usr/local/sbin:/usr/sbin
for tool in haproxy python3 curl ${INGRESS:+openssl} ${EMAIL:+lego}; do
    command -v "$tool" >/dev/null || lacks "$tool. Install it there: apt install $tool"
done
version=$(haproxy -v) || true
version=${version#*version }
case $version in
1.* | 2.[0-5][!0-9]*)
    lacks "HAProxy 2.6 or later, only ${version%% *}. Install one there: https://haproxy.debian.net has packages for Ubuntu and Debian" ;;
esac
check() { # OPTION VALUE PATTERN EXAMPLE
    [ -z "$2" ] || printf %s "$2" | LC_ALL=C grep -Eqzx "$3" || fail "The option $1 must be like $4"
}
check email "$EMAIL" '[^@/ ]+@[^@/ ]+' ops@example.com
check dashboard "$DASHBOARD" '([a-z0-9]+(-+[a-z0-9]+)*\.)*[a-z](-*[a-z0-9])*' cluster.example.com
check acme_url "$ACME_URL" 'https://[^ ]+' https://ca.example.com/directory
check trusted_proxies "$TRUSTED_PROXIES" '[0-9A-Fa-f.:/, ]+' 192.0.2.7,10.0.0.0/8
check acme_ca "$ACME_CA" '/.*' /etc/ssl/ca.pem
[ -z "$CERTIFICATE" ] || [ -r "$CERTIFICATE" ] || lacks "readable $CERTIFICATE (option certificate)"
[ -z "$ACME_CA" ] || [ -r "$ACME_CA" ] || lacks "readable $ACME_CA (option acme_ca)"
[ -n "${MARATHON_PACKAGE_TOKEN:-}" ] || fail "This mesos-marathon is too old for the package haproxy"
[ -z "$INGRESS" ] || [ -z "${MARATHON_PACKAGE_TOKEN##*"?$MESOS_TASK_ID:"*}" ] || fail "This mesos-marathon is too old for an ingress"
for part in acme admission certificates config controller hosts labels order plan process service task; do
    printenv "SOURCE_$part" >"$part.py"
    unset "SOURCE_$part"
done
exec python3 -B controller.py
