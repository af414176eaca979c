# shellcheck shell=sh
# Chooses a Java for a program that does not run on every version.

# Prints "VERSION HOME" for a `java` that starts. Options from the environment could contradict the small heap.
describe_java() {
    JAVA_TOOL_OPTIONS='' JDK_JAVA_OPTIONS='' _JAVA_OPTIONS='' "$1" -Xmx16m -XshowSettings:properties -version 2>&1 | awk '
        sub(/^ *java\.home = /, "") { home = $0 }
        sub(/^ *java\.specification\.version = (1\.)?/, "") { version = $0 }
        END { if (version != "") print version, home }'
}

# Reads such lines, and prints the home of the Java from version $1 to $2 that is nearest to 17, for which most programs are made.
pick_java() {
    awk -v oldest="$1" -v newest="$2" '
        $1 >= oldest && (newest == "" || $1 <= newest) && (home == "" || ($1 - 17) ^ 2 < distance) {
            distance = ($1 - 17) ^ 2
            home = substr($0, length($1) + 2)
        }
        END { if (home == "") exit 1; print home }'
}

# find_java NAME OLDEST [NEWEST]: prints the home of a Java that fits, or fails and prints what the agent lacks.
# The agent's own choice comes first: JAVA_HOME, then `java`.
find_java() (
    if [ -n "${JAVA_HOME:-}" ] && [ ! -x "$JAVA_HOME/bin/java" ]; then
        echo "java in $JAVA_HOME (JAVA_HOME)"
        exit 1
    fi
    for program in ${JAVA_HOME:+"$JAVA_HOME/bin/java"} java; do
        describe_java "$program" | pick_java "$2" "${3:-}" && exit
    done
    for program in /usr/lib/jvm/*/bin/java; do describe_java "$program"; done | pick_java "$2" "${3:-}" && exit
    span="$2 or later"
    [ -z "${3:-}" ] || span="$2 to $3"
    echo "Java $span, which $1 needs. On Debian 12 and 13: apt install default-jre-headless"
    exit 1
)
