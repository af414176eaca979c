# Says what this agent lacks.
lacks() { echo "This agent has no $1" >&2; exit 1; }
[ -z "$FOLDER" ] || [ -x "$FOLDER/bin/spark-class" ] || lacks "Spark in $FOLDER (option folder)"
[ -n "${JAVA_HOME:-}" ] || command -v java >/dev/null || lacks Java
[ -z "${MASTER:-}" ] || [ -e "$MESOS_NATIVE_JAVA_LIBRARY" ] || lacks "$MESOS_NATIVE_JAVA_LIBRARY (option library)"
