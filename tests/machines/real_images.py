# SPDX-License-Identifier: Apache-2.0
"""Images of PostgreSQL, nginx, Redis, Java and PHP, from Debian's packages. They are made once, and kept in the cache.

Like the images that people use, the servers start as root, prepare their directories, and drop root.
"""

import os
import pathlib

import disks
import registry
from lib import cache

PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

# The base is a test machine's disk. Each further layer is what an installation writes over it.
MAKE_LAYERS = r"""
pack() {
    (cd "$1"; find . -xdev ! -type c ! -type s | grep -vE "$LEFT_OUT" | tar -c --numeric-owner --xattrs-include=security.capability \
        --xattrs --no-recursion -T -) | gzip -1 >"/out/$2"
}
userdel -r ann; userdel -r bob
mkdir -p /etc/postgresql-common/createcluster.d /usr/share/man/man1
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf
pack / base
apt-get -q update
mount -t tmpfs tmpfs /mnt
for row in $PACKAGES; do
    name=${row%%=*}
    mkdir /mnt/$name /mnt/$name/upper /mnt/$name/work /mnt/$name/root
    mount -t overlay -o lowerdir=/,upperdir=/mnt/$name/upper,workdir=/mnt/$name/work,metacopy=off overlay /mnt/$name/root
    mount -t proc proc /mnt/$name/root/proc
    mount --rbind /dev /mnt/$name/root/dev
    chroot /mnt/$name/root apt-get -q install -y --no-install-recommends $(echo ${row#*=} | tr , ' ')
    pack /mnt/$name/upper $name
done
"""
PACKAGES = "postgres=postgresql,gosu nginx=nginx redis=redis-server,gosu java=default-jre-headless php=php-cli,php-pgsql"
LEFT_OUT = (r"^\./(out|usr/share/(doc|man|locale|i18n)|var/(cache/apt|lib/apt|lib/dpkg)|etc/ssh|usr/lib/(python3[^/]*|systemd))(/|$)"
            r"|/(libLLVM|libz3|llvmjit|bitcode|gconv/)")

START_POSTGRES = """#!/bin/sh -e
PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
if [ "$(id -u)" = 0 ]; then
    install -d -o postgres -g postgres -m 700 "$PGDATA"
    install -d -o postgres -g postgres /run/postgresql
    exec gosu postgres "$0" "$@"
fi
if [ ! -e "$PGDATA/PG_VERSION" ]; then
    [ -z "$POSTGRES_PASSWORD_FILE" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
    echo "${POSTGRES_PASSWORD:?}" >/tmp/password
    initdb --no-sync --auth-local=trust --auth-host=scram-sha-256 --pwfile=/tmp/password
    echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
    echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
fi
exec "$@"
"""
START_REDIS = """#!/bin/sh -e
case $1 in -*) set -- redis-server "$@" ;; esac
[ "$1" != redis-server ] || set -- "$@" --protected-mode no  # as the official image is built
if [ "$(id -u)" = 0 ]; then
    chown -R redis .
    exec gosu redis "$@"
fi
exec "$@"
"""
NGINX = """user www-data;
error_log /dev/stderr notice;
events {}
http {
    access_log /dev/stdout;
    include conf.d/*.conf;
}
"""
SITE = "server {\n    listen 80;\n    root /usr/share/nginx/html;\n}\n"
# It counts its visits in the database.
SHOP = """<?php
$db = pg_connect("host=db user=postgres password=" . trim(file_get_contents("/run/secrets/db_password")));
if ($_SERVER["REQUEST_URI"] == "/health")
    exit(pg_query($db, "create sequence if not exists visits") ? "well" : throw new Exception());
if (($_SERVER["HTTP_USER_AGENT"] ?? "") == "meseta")
    exit("The request for readiness is no visit.");
echo "Shop ", getenv("VERSION"), ", visit ", pg_fetch_result(pg_query($db, "select nextval('visits')"), 0), "\\n";
"""


def script(text):
    return {"text": text, "mode": 0o755}


# Each image has its files beside the packages, and its configuration.
IMAGES = {
    "postgres:15": ([("usr/local/bin/start", script(START_POSTGRES))], {
        "Entrypoint": ["start"], "Cmd": ["postgres"], "StopSignal": "SIGINT", "Volumes": {"/var/lib/postgresql/data": {}},
        "Env": ["PGDATA=/var/lib/postgresql/data"]}),
    "nginx:latest": ([("etc/nginx/nginx.conf", NGINX), ("etc/nginx/conf.d/default.conf", SITE)], {
        "Cmd": ["nginx", "-g", "daemon off;"], "StopSignal": "SIGQUIT"}),
    "redis:latest": ([("usr/local/bin/start", script(START_REDIS)), ("data", None)], {
        "Entrypoint": ["start"], "Cmd": ["redis-server"], "WorkingDir": "/data", "Volumes": {"/data": {}}}),
    "eclipse-temurin:17": ([], {"Cmd": ["java", "-version"]}),
    **{f"shop:{version}": ([("srv/shop.php", SHOP)], {
        "Cmd": ["php", "-S", "0.0.0.0:8000", "/srv/shop.php"], "User": "www-data", "StopSignal": "SIGINT", "Env": [f"VERSION={version}"]})
       for version in (1, 2)},
}


def make_layers(packages=PACKAGES, left_out=LEFT_OUT):
    """Returns their directory. It needs Debian's mirror at its first use."""
    disk = disks.make_disk("bookworm")

    def make(entry):
        disks.copy_disk(disk, entry + "/disk")
        disks.run_apart(disks.WITH_MIRROR, DISK=entry + "/disk", RELEASE="bookworm", OUT=entry, CLONE="", INSIDE=MAKE_LAYERS,
                        PACKAGES=packages, LEFT_OUT=left_out)
        os.unlink(entry + "/disk")
    return pathlib.Path(cache.keep("real-images", [disk, MAKE_LAYERS, packages, left_out], make))


def push(target, layers):
    """`target` is a registry.Registry, and `layers` is the result of make_layers()."""
    for name, (files, config) in IMAGES.items():
        repository, tag = name.split(":")
        packages = layers / {"eclipse-temurin": "java", "shop": "php"}.get(repository, repository)
        own = [(layers / "base").read_bytes(), packages.read_bytes(), registry.make_layer(files)]
        target.push(repository, tag, own, **{**config, "Env": ["PATH=" + PATH, *config.get("Env", [])]})
