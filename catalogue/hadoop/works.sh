# The health check that says whether jobs can run. It ends no server. The addresses are those that start.sh wrote down.
set -eu
setting() { sed -n "s|.*<name>$1</name><value>\\([^<]*\\)<.*|\\1|p" conf/core-site.xml | tail -n 1; }
ask() { curl -fsS --max-time 8 "http://$1" | tr -d ' \n'; }
if [ "$PART" = nodes ]; then
    # YARN knows this node, and gives it work.
    node=$(ask "$HOST:$PORT_HTTP/ws/v1/node/info" | sed 's/.*"id":"\([^"]*\)".*/\1/')
    [ -n "$node" ] # without one, YARN lists all nodes
    ask "$(setting yarn.resourcemanager.webapp.address)/ws/v1/cluster/nodes/$node" | grep -q '"state":"RUNNING"'
else
    # HDFS has left safe mode, and a DataNode has room.
    ask "$(setting dfs.namenode.http-address)/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState" |
        grep '"FSState":"Operational"' | grep '"NumLiveDataNodes":[1-9]' | grep -q '"CapacityRemaining":[1-9]'
fi
