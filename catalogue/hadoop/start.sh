# One of Hadoop's servers, as PART says. The service says where the others are: those with data keep
# their places and ports.
set -eu
needs curl
[ -z "$FOLDER" ] || [ -d "$FOLDER" ] || lacks "folder $FOLDER (option folder)"
[ -z "$FOLDER" ] || [ -d "$FOLDER/share/hadoop" ] || [ -n "$(find "$FOLDER/" -maxdepth 1 -name 'hadoop*.jar')" ] || lacks "Hadoop in $FOLDER (option folder)"
home=${FOLDER:-$(echo "$PWD"/hadoop-*)}
case $(echo "$home"/hadoop-common-[0-9]*.jar "$home"/share/hadoop/common/hadoop-common-[0-9]*.jar) in
*/hadoop-common-2.* | */hadoop-common-3.[0-3].* | */hadoop-common-3.4.[0-2][.-]*)
    JAVA_HOME=$(find_java "Hadoop before 3.4.3" 8 22) ;; # a later Java refuses its call of getSubject
*/hadoop-common-3.4.*) JAVA_HOME=$(find_java Hadoop 8) ;;
*) JAVA_HOME=$(find_java Hadoop 17) ;;
esac || lacks "$JAVA_HOME"
bind=${BIND:-$HOST}
mkdir -p conf data

put() {
    value=$(printf %s "$2" | sed 's/&/\&amp;/g; s/</\&lt;/g')
    printf '<property><name>%s</name><value>%s</value></property>\n' "$1" "$value"
}

# What all need, clients and jobs too, which get it from the ResourceManager.
put_common() {
    classes="\$HADOOP_CONF_DIR,\$HADOOP_HOME/*"
    for part in common hdfs yarn mapreduce; do
        classes="$classes,\$HADOOP_HOME/share/hadoop/$part/*,\$HADOOP_HOME/share/hadoop/$part/lib/*"
    done
    put fs.defaultFS "hdfs://$names"
    put dfs.namenode.http-address "$pages" # which fsck asks
    put dfs.replication "$REPLICATION"
    put dfs.permissions.enabled false
    put dfs.client.use.datanode.hostname true
    put dfs.datanode.use.datanode.hostname true
    put mapreduce.framework.name yarn
    put yarn.application.classpath "$classes"
    put mapreduce.application.classpath "$classes"
    put yarn.log-aggregation-enable true
}

put_namenode() {
    put dfs.namenode.rpc-address "$HOST:$PORT_RPC"
    put dfs.namenode.rpc-bind-host "$bind"
    put dfs.namenode.http-bind-host "$bind"
    put dfs.namenode.name.dir "file://$PWD/data/names"
    put dfs.namenode.datanode.registration.ip-hostname-check false
}

put_datanode() {
    put dfs.datanode.hostname "$HOST"
    put dfs.datanode.address "$bind:$PORT_DATA"
    put dfs.datanode.http.address "$bind:$PORT_HTTP"
    put dfs.datanode.ipc.address "$bind:$PORT_IPC"
    put dfs.datanode.data.dir "file://$PWD/data/blocks"
}

put_resourcemanager() {
    put yarn.resourcemanager.bind-host "$bind"
    put yarn.resourcemanager.address "$HOST:$PORT_CLIENT"
    put yarn.resourcemanager.scheduler.address "$HOST:$PORT_SCHEDULER"
    put yarn.resourcemanager.resource-tracker.address "$HOST:$PORT_TRACKER"
    put yarn.resourcemanager.admin.address "$HOST:$PORT_ADMIN"
    put yarn.resourcemanager.webapp.address "$HOST:$PORT_HTTP"
    put yarn.resourcemanager.recovery.enabled true
    put yarn.resourcemanager.store.class org.apache.hadoop.yarn.server.resourcemanager.recovery.FileSystemRMStateStore
    put yarn.resourcemanager.fs.state-store.uri "file://$PWD/data/yarn"
    put yarn.node-attribute.fs-store.root-dir "file://$PWD/data/attributes"
}

put_nodes() {
    put yarn.resourcemanager.address "$(await_address resourcemanager 1)"
    put yarn.resourcemanager.scheduler.address "$(await_address resourcemanager 2)"
    put yarn.resourcemanager.resource-tracker.address "$(await_address resourcemanager 3)"
    put yarn.resourcemanager.webapp.address "$(await_address resourcemanager 5)"
    put yarn.nodemanager.bind-host "$bind"
    put yarn.nodemanager.hostname "$HOST"
    put yarn.nodemanager.address "$HOST:$PORT_NODE"
    put yarn.nodemanager.localizer.address "$HOST:$PORT_LOCALIZER"
    put yarn.nodemanager.webapp.address "$HOST:$PORT_HTTP"
    put mapreduce.shuffle.port "$PORT_SHUFFLE"
    put yarn.nodemanager.aux-services mapreduce_shuffle
    put yarn.nodemanager.resource.memory-mb "$APPS_MEM"
    put yarn.nodemanager.resource.cpu-vcores "$(echo "$CORES" | awk '{ print ($1 > 1 ? int($1) : 1) }')"
    put yarn.nodemanager.vmem-check-enabled false
    put yarn.nodemanager.local-dirs "$PWD/local"
    put yarn.nodemanager.log-dirs "$PWD/logs"
    put yarn.nodemanager.env-whitelist JAVA_HOME,HADOOP_HOME,HADOOP_CONF_DIR,HADOOP_COMMON_HOME,HADOOP_HDFS_HOME,HADOOP_YARN_HOME,HADOOP_MAPRED_HOME,PATH,LANG,TZ
}

put_more() {
    echo "$SETTINGS" | while IFS='=' read -r name value; do
        [ -z "$name" ] || put "$name" "$value"
    done
}

if [ "$PART" = namenode ]; then
    names=$HOST:$PORT_RPC
    pages=$HOST:$PORT_HTTP
else
    names=$(await_address namenode 1)
    pages=$(await_address namenode 2)
fi
{
    echo '<configuration>'
    put_common
    "put_$PART"
    put_more
    echo '</configuration>'
} >conf/core-site.xml
for name in hdfs yarn mapred; do cp conf/core-site.xml conf/$name-site.xml; done
{
    echo '<configuration>'
    put yarn.scheduler.capacity.root.queues default
    put yarn.scheduler.capacity.root.default.capacity 100
    put yarn.scheduler.capacity.maximum-am-resource-percent 0.5
    echo '</configuration>'
} >conf/capacity-scheduler.xml
cat >conf/log4j.properties <<END_OF_FILE
log4j.rootLogger=INFO, console
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.target=System.err
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d %p %c{1} - %m%n
END_OF_FILE

export JAVA_HOME HADOOP_HOME="$home" HADOOP_CONF_DIR="$PWD/conf"
export HADOOP_COMMON_HOME="$home" HADOOP_HDFS_HOME="$home" HADOOP_YARN_HOME="$home" HADOOP_MAPRED_HOME="$home"
classes="$PWD/conf:$home/*"
if [ -d "$home/share/hadoop" ]; then
    for part in common hdfs yarn mapreduce yarn/timelineservice; do
        classes="$classes:$home/share/hadoop/$part:$home/share/hadoop/$part/*:$home/share/hadoop/$part/lib/*"
    done
else
    mkdir -p conf/webapps/hdfs conf/webapps/datanode # which are in no jar
fi
export JDK_JAVA_OPTIONS="--add-opens=java.base/java.lang=ALL-UNNAMED" # Java 8 does not know it, nor need it
mem=${MARATHON_APP_RESOURCE_MEM%.*}
run() {
    # shellcheck disable=SC2086
    exec "$JAVA_HOME/bin/java" "-Xmx$(((mem - ${APPS_MEM:-0}) * 3 / 4))m" -Djava.io.tmpdir="$PWD" $JAVA_OPTIONS -Dhadoop.home.dir="$home" -cp "$classes" "$@"
}

case $PART in
namenode)
    main=org.apache.hadoop.hdfs.server.namenode.NameNode
    [ -e data/names/current/VERSION ] || (run $main -format -nonInteractive)
    ;;
datanode) main=org.apache.hadoop.hdfs.server.datanode.DataNode ;;
resourcemanager) main=org.apache.hadoop.yarn.server.resourcemanager.ResourceManager ;;
nodes)
    main=org.apache.hadoop.yarn.server.nodemanager.NodeManager
    [ $((mem - APPS_MEM)) -ge 256 ] || fail "node_mem has to be 512 more than apps_mem"
    ;;
esac

# Whether the node has anything of an application that is not over: containers, or what others fetch.
has_work() {
    curl -fsS --max-time 10 "http://$HOST:$PORT_HTTP/ws/v1/node/apps" | grep -Eq '"state":"(NEW|INITING|RUNNING|FINISHING)'
}

has_containers() {
    curl -fsS --max-time 10 "http://$HOST:$PORT_HTTP/ws/v1/node/containers" | grep -Eq '"state":"(NEW|LOCALIZ|SCHEDULED|RUNNING|RE)'
}

# Whether somebody waits for its room, and it has YIELD_SECONDS only.
is_hurried() {
    ask_service "/v2/apps$MARATHON_APP_ID/tasks" | grep -Fq "\"id\":\"$MESOS_TASK_ID\",\"endsBy\":"
}

# It gets no more containers, and ends when the applications are over that it has a part in. In a hurry it waits for its
# containers alone, and for half of the time; YARN runs again what it breaks off, since it is told.
drain() {
    echo "The node is to end: it takes nothing more, and finishes what it runs" | tee "$MESOS_SANDBOX/mesos-ending.txt" >&2
    away=0 # so often in a row YARN did not answer: then it has ended, too, and nobody tells what is over
    while [ $away -lt 12 ] && kill -0 "$server" 2>/dev/null; do
        away=$((away + 1))
        yarn=$(find_address resourcemanager 5) || yarn=
        node=$(curl -fsS --max-time 10 "http://$HOST:$PORT_HTTP/ws/v1/node/info" | sed 's/.*"id":"\([^"]*\)".*/\1/') || node=
        curl -fsS --max-time 10 -o answer -H 'Content-Type: application/json' \
            -d '{"resource":{"memory":0,"vCores":0},"overCommitTimeout":-1}' \
            "http://$yarn/ws/v1/cluster/nodes/$node/resource?user.name=$(id -un)" && away=0 || true
        if is_hurried; then
            now=$(date +%s)
            last=${last:-$((now + YIELD_SECONDS / 2))}
            [ "$now" -lt "$last" ] && has_containers || break
            sleep 1 || true
        else
            has_work || break
            sleep 3 || true
        fi
    done
    kill -HUP "$server" 2>/dev/null || true # as Java ends in good order, too
}

if [ "$PART" != nodes ]; then
    trap 'kill "$server"' TERM
    run $main &
    server=$!
    status=0
    wait "$server" || status=$?
    [ $status -le 128 ] || wait "$server" || status=$?
    exit $status
fi
trap '' TERM # the signal goes to all processes: the node and its containers are to go on
run $main &
server=$!
is_over=
trap 'is_over=1' TERM
status=0
wait "$server" || status=$?
[ -n "$is_over" ] || exit $status
drain
# It tells YARN, and would try that for long where there is none.
(for _ in $(seq 30); do sleep 1; done; kill -KILL "$server") &
watch=$!
wait "$server" || true
kill "$watch" || true
