#!/bin/sh
# go-zookeeper's tests start their servers with `zkServer.sh start-foreground zoo.cfg`.
exec java ${SERVER_JVMFLAGS:-} -cp "$ZOOKEEPER_CLASSPATH" org.apache.zookeeper.server.quorum.QuorumPeerMain "$2"
