# Says what this agent lacks.
[ -z "$FOLDER" ] || [ -x "$FOLDER/bin/spark-class" ] || lacks "Spark in $FOLDER (option folder)"
JAVA_HOME=$(find_spark_java "${FOLDER:-$(echo "$PWD"/spark-*-bin-hadoop3)}") || lacks "$JAVA_HOME"
export JAVA_HOME
