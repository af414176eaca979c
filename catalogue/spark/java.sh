# shellcheck shell=sh
# find_spark_java FOLDER: like find_java, for the Spark there. Its libraries of Hadoop fail from Java 23 on.
find_spark_java() (
    chosen=$(find_java Spark 8 22) || lack=$chosen chosen=
    # Spark runs this file, which may replace the choice.
    settings=${SPARK_CONF_DIR:-$1/conf}/spark-env.sh
    fixed=$([ ! -f "$settings" ] || JAVA_HOME=$chosen SPARK_HOME=$1 bash -c '. "$0" >&2; echo "$JAVA_HOME"' "$settings")
    if [ "${fixed:-$chosen}" = "$chosen" ]; then
        echo "${chosen:-$lack}"
        [ -n "$chosen" ]
    elif ! describe_java "$fixed/bin/java" | pick_java 8 22; then
        echo "Java 8 to 22 in $fixed (JAVA_HOME in $settings)"
        exit 1
    fi
)
