# Says what this agent lacks.
[ -z "$FOLDER" ] || [ -x "$FOLDER/bin/spark-class" ] || lacks "Spark in $FOLDER (option folder)"
[ -n "${JAVA_HOME:-}" ] || needs java
[ -z "${JAVA_HOME:-}" ] || [ -x "$JAVA_HOME/bin/java" ] || lacks "java in $JAVA_HOME (JAVA_HOME)"
