# shellcheck shell=sh
# Runs before the first of Spark's scripts in a driver or an executor, on that task's agent.
unset BASH_ENV
JAVA_HOME=$(find_spark_java "${0%/*}/..") || {
    echo "The agent $(uname -n) has no $JAVA_HOME" | tee "$MESOS_SANDBOX/mesos-failure.txt" >&2
    exit 1
}
export JAVA_HOME
# PySpark cannot pickle functions from Python 3.14 on. A driver tells its executors which Python it has.
if [ "${0##*/}" = spark-submit ] && [ -z "${PYSPARK_PYTHON:-}" ]; then
    for python in python3 /usr/bin/python3; do
        "$python" -c 'import sys; sys.exit(sys.version_info >= (3, 14))' 2>/dev/null && export PYSPARK_PYTHON=$python && break
    done
fi
