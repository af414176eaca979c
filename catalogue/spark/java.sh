# shellcheck shell=sh
# find_spark_java FOLDER: like find_java, for the Spark there. Its libraries of Hadoop fail from Java 23 on.
find_spark_java() (
    settings=${SPARK_CONF_DIR:-$1/conf}/spark-env.sh
    # Spark obeys a JAVA_HOME in that file, whatever is chosen here.
    fixed=$([ ! -f "$settings" ] || SPARK_HOME=$1 bash -c '. "$0" >&2; echo "$JAVA_HOME"' "$settings")
    [ -n "$fixed" ] && [ "$fixed" != "${JAVA_HOME:-}" ] || { find_java Spark 8 22; exit; }
    describe_java "$fixed/bin/java" | pick_java 8 22 && exit
    echo "Java 8 to 22 in $fixed (JAVA_HOME in $settings)"
    exit 1
)
