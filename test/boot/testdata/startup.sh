#!/bin/bash
# Behaves like the startup.sh of Nacos, and has the lines that guides tell operators to edit.
export MODE="cluster"
export FUNCTION_MODE="all"
members='' storage='' jar=nacos-server
while getopts ":m:f:s:c:p:" option; do
    case $option in
        m) MODE=$OPTARG ;;
        f) FUNCTION_MODE=$OPTARG ;;
        s) jar=$OPTARG ;;
        c) members=$OPTARG ;;
        p) storage=$OPTARG ;;
        *) echo "no such option"; exit 1 ;;
    esac
done
BASE_DIR=$(cd "$(dirname "$0")/.." && pwd) # keeps symbolic links
export BASE_DIR JAVA=${JAVA_HOME:-/usr}/bin/java

JAVA_OPT="$JAVA_OPT -Xmx512m"
case $MODE:$storage in
    standalone:*) JAVA_OPT="$JAVA_OPT -Dnacos.standalone=true" ;;
    *:embedded) JAVA_OPT="$JAVA_OPT -DembeddedStorage=true" ;;
esac
case $FUNCTION_MODE in
    config | naming) JAVA_OPT="$JAVA_OPT -Dnacos.functionMode=$FUNCTION_MODE" ;;
esac
JAVA_OPT="$JAVA_OPT -Dnacos.member.list=$members -Dnacos.home=$BASE_DIR -jar $BASE_DIR/target/$jar.jar"
JAVA_OPT="$JAVA_OPT $JAVA_OPT_EXT --spring.config.additional-location=file:$BASE_DIR/conf/"

mkdir -p "$BASE_DIR/logs"
echo "$JAVA $JAVA_OPT" >"$BASE_DIR/logs/start.out"
# shellcheck disable=SC2086 # a list of options
nohup "$JAVA" $JAVA_OPT nacos.nacos >>"$BASE_DIR/logs/start.out" 2>&1 &
echo "started in $MODE mode"
