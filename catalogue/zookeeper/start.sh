# A server of the ensemble. The service says where the others are. A server's number is made of its
# host's name, so that all agree on it without having talked.
set -eu
needs java curl
[ -z "$FOLDER" ] || [ -d "$FOLDER" ] || lacks "folder $FOLDER (option folder)"
[ -z "$FOLDER" ] || [ -n "$(find "$FOLDER/" -maxdepth 1 -name 'zookeeper*.jar')" ] || lacks "ZooKeeper in $FOLDER (option folder)"
mkdir -p data
config=data/ensemble

# "HOST CLIENT PEER ELECTION" of each server that runs.
find_servers() {
    app=$(echo "${MARATHON_APP_ID#/}" | tr / _)
    ask_service /v2/tasks | awk -F '\t' -v app="$app" '
        $1 == app {
            line++
            for (i = 3; i <= NF; i++)
                if (match($i, /:[0-9]+$/)) {
                    host[i] = substr($i, 1, RSTART - 1)
                    ports[i] = ports[i] " " substr($i, RSTART + 1)
                }
        }
        END { if (line == 3) for (i in host) print host[i] ports[i] }' | sort
}

# The servers' lines in zoo.cfg, once all are known.
find_ensemble() {
    find_servers >servers.txt || return 0
    [ "$(wc -l <servers.txt)" -eq "$SERVERS" ] || return 0
    while read -r host client peer election; do
        echo "server.$(printf %s "$host" | cksum | cut -d ' ' -f 1)=$host:$peer:$election;$client"
    done <servers.txt
}

if [ "$SERVERS" -gt 1 ]; then
    found=$(find_ensemble)
    until [ -n "$found" ] || [ -s $config ]; do
        echo "Waiting until all $SERVERS servers run" >&2
        sleep 2
        found=$(find_ensemble)
    done
    [ -z "$found" ] || echo "$found" >$config
    printf %s "$HOST" | cksum | cut -d ' ' -f 1 >data/myid
fi

if [ -n "$FOLDER" ]; then
    classes="$PWD:$FOLDER/zookeeper.jar:$FOLDER/slf4j-log4j12.jar:$FOLDER/log4j-1.2.jar:$FOLDER/*"
    [ "$FOLDER" != /usr/share/java ] || classes=${classes%:*}
else
    home=$(echo "$PWD"/apache-zookeeper-*-bin)
    classes="$home/conf:$home/lib/*"
fi
cat >log4j.properties <<END_OF_FILE
log4j.rootLogger=INFO, console
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.target=System.err
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d %p %c - %m%n
END_OF_FILE

start() {
    {
        printf 'dataDir=%s/data\ntickTime=2000\ninitLimit=10\nsyncLimit=5\n' "$PWD"
        printf 'admin.enableServer=false\n4lw.commands.whitelist=srvr,ruok,mntr,conf,stat\n'
        printf 'autopurge.snapRetainCount=3\nautopurge.purgeInterval=24\n'
        [ -z "$SETTINGS" ] || echo "$SETTINGS"
        if [ "$SERVERS" -gt 1 ]; then cat $config; else echo "clientPort=$PORT_CLIENT"; fi
    } >zoo.cfg
    java -Xmx"$((${MARATHON_APP_RESOURCE_MEM%.*} * 3 / 4))m" -Dzookeeper.preAllocSize=8192 -cp "$classes" \
        org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg &
    server=$!
}
finish() {
    kill "$server" 2>/dev/null || true
    wait "$server" || true
}
trap 'finish; exit 0' TERM INT
start
if [ "$SERVERS" -eq 1 ]; then
    wait "$server"
    exit
fi

# When one has moved, the others learn of it, one after another.
while kill -0 "$server" 2>/dev/null; do
    sleep 10 &
    wait $!
    found=$(find_ensemble)
    [ -n "$found" ] && [ "$found" != "$(cat $config)" ] || continue
    place=$(grep -n "^$HOST " servers.txt | cut -d : -f 1)
    echo "The ensemble has changed" >&2
    sleep $((${place:-1} * 15)) &
    wait $!
    echo "$found" >$config
    finish
    start
done
wait "$server"
