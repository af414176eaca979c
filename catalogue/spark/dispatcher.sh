# Drivers run on any agent. The dispatcher starts them by a line for the shell: spark.home, then "/bin/spark-submit" and
# its arguments. So spark.home can say more than a folder: which libmesos.so, and how to start a driver at all. Spark 3.5
# gives it `--driver-cores 1.0` and then takes whole numbers only; the value means nothing there.
set -eu
[ -e "$MESOS_NATIVE_JAVA_LIBRARY" ] || lacks "$MESOS_NATIVE_JAVA_LIBRARY (option library)"
MASTER=${MASTER:-${MARATHON_MESOS_MASTER:-}}
[ -n "$MASTER" ] || fail "This mesos-marathon does not say where the master is: set the option master"
log_in=:
if [ -n "${LOGIN:-}" ]; then
    case $LOGIN in
    *[!A-Za-z0-9:._@+/=-]*) fail "The option login may have only letters, digits and :._@+/=-" ;;
    ?*:?*) ;;
    *) fail "The option login must be NAME:SECRET" ;;
    esac
    # As a setting, the secret would stay on each driver's command line.
    export SPARK_MESOS_PRINCIPAL="${LOGIN%%:*}" SPARK_MESOS_SECRET="${LOGIN#*:}"
    log_in="export SPARK_MESOS_PRINCIPAL=$SPARK_MESOS_PRINCIPAL SPARK_MESOS_SECRET=$SPARK_MESOS_SECRET"
fi
# Each driver and executor must choose among the Javas of its own agent. Spark has no setting for that, but its scripts are bash's,
# which expands BASH_ENV and runs the file so named. Spark's Python workers get the variable too, and then it names nothing.
# The text has no slash, since Spark would make one of two.
packed=$(printf '%s\n' "$TASK_SCRIPT" | sed '/^ *#/d; s/^ *//' | base64 -w 0 | tr / _)
# shellcheck disable=SC2016
choose_java='$([ -n "$SPARK_ENV_LOADED" ] || { f=$MESOS_SANDBOX/choose-java.sh; echo '$packed' | tr _ / | base64 -d >"$f"; echo "$f"; })'
defaults=spark.mesos.dispatcher.driverDefault
submit='submit() { for word; do shift; [ "$before" != --driver-cores ] || word=1; set -- "$@" "$word"; before=$word; done; exec "$@"; }'
if [ -n "$FOLDER" ]; then
    SPARK_HOME=$FOLDER
    home=$FOLDER
    echo "$defaults.spark.mesos.executor.home=$FOLDER" >settings
else
    SPARK_HOME=$(echo "$PWD"/spark-*-bin-hadoop3)
    home=${SPARK_HOME##*/}
    printf '%s\n' "spark.mesos.uris=$ARCHIVE" "$defaults.spark.executor.uri=$ARCHIVE" >settings
fi
{
    echo "spark.home=$submit; $log_in; export MESOS_NATIVE_JAVA_LIBRARY='$MESOS_NATIVE_JAVA_LIBRARY' BASH_ENV='$choose_java'; submit $home"
    echo "$defaults.spark.executorEnv.BASH_ENV=$choose_java"
    echo "spark.mesos.rejectOfferDuration=5s"
    echo "spark.port.maxRetries=0" # on another port nobody would find it
    echo "$defaults.spark.shuffle.service.port=$SHUFFLE_PORT"
    # A list in JSON, a setting a line.
    echo "$SETTINGS" | sed 's/^\["\{0,1\}//; s/"\{0,1\}\]$//; s/","/\n/g; s/\\"/"/g; s/\\\\/\\/g'
} >>settings
export SPARK_HOME SPARK_DAEMON_MEMORY="$((${MARATHON_APP_RESOURCE_MEM%.*} * 2 / 3))m"
set -- --name "$NAME" --master "mesos://$MASTER" --host "$HOST" --port "$PORT_JOBS" --webui-port "$PORT_PAGE" --properties-file settings
[ -z "$ZOOKEEPER" ] || set -- "$@" --zk "$ZOOKEEPER"
exec "$SPARK_HOME/bin/spark-class" org.apache.spark.deploy.mesos.MesosClusterDispatcher "$@"
