# shellcheck shell=sh
# Runs before the first of Spark's scripts in a driver or an executor, on that task's agent.
unset BASH_ENV
script=$(tr '\0' '\n' </proc/$$/cmdline | sed -n 2p) # before bash 5.2, $0 is not set yet
JAVA_HOME=$(find_spark_java "${script%/*}/..") || {
    echo "The agent $(uname -n) has no $JAVA_HOME" | tee "$MESOS_SANDBOX/mesos-failure.txt" >&2
    exit 1
}
export JAVA_HOME
# PySpark cannot pickle functions from Python 3.14 on. A driver tells its executors which Python it has.
suits_pyspark() {
    "$1" -c 'import sys; sys.exit(sys.version_info >= (3, 14))' 2>/dev/null
}
if [ "${script##*/}" = spark-submit ] && [ -z "${PYSPARK_PYTHON:-}" ] && ! suits_pyspark python3 && suits_pyspark /usr/bin/python3; then
    export PYSPARK_PYTHON=/usr/bin/python3
fi
