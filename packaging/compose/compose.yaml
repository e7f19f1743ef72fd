# Three members on one machine, with the etcd, ZooKeeper and TiKV APIs. See docs/operating/packages.md#docker-compose.
#   docker compose up -d
#   docker compose --profile monitoring up -d    # also Prometheus and Grafana

x-member: &member
  image: ${QUORATE_IMAGE:-quorate:0.8.0}
  command:
    - quorate
    - serve
    - --data-dir=/var/lib/quorate/member
    - --initial-cluster=n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
    - --initial-cluster-state=${QUORATE_CLUSTER_STATE:-new}
    - --listen-peer-urls=http://0.0.0.0:2380
    - --listen-client-urls=http://0.0.0.0:2379,unix:///var/lib/quorate/etcd.sock
    - --zookeeper-listen=0.0.0.0:2181 # so only commands in a container, at its socket, may change the members
    - --tikv-raw-listen=0.0.0.0:20160
    - --tikv-txn-listen=0.0.0.0:21160
    - --auto-compaction-retention=1h
    - --metrics=extensive
  healthcheck:
    # A linearizable read through this member. `quorate status` would fail on all members if one is down.
    test: [CMD, etcdctl, endpoint, health]
    interval: 5s
    timeout: 10s
    start_period: 1m
  restart: unless-stopped
  user: "65532:65532"
  read_only: true
  cap_drop: [ALL]

services:
  n1:
    <<: *member
    environment:
      ETCDCTL_ENDPOINTS: unix:///var/lib/quorate/etcd.sock
      ETCD_NAME: n1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n1:2379
      ETCD_TIKV_RAW_ADVERTISE: n1:20160
      ETCD_TIKV_TXN_ADVERTISE: n1:21160
    ports: ["127.0.0.1:2379:2379", "127.0.0.1:2181:2181"]
    volumes: ["n1:/var/lib/quorate"]

  n2:
    <<: *member
    environment:
      ETCDCTL_ENDPOINTS: unix:///var/lib/quorate/etcd.sock
      ETCD_NAME: n2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n2:2379
      ETCD_TIKV_RAW_ADVERTISE: n2:20160
      ETCD_TIKV_TXN_ADVERTISE: n2:21160
    ports: ["127.0.0.1:22379:2379", "127.0.0.1:2182:2181"]
    volumes: ["n2:/var/lib/quorate"]

  n3:
    <<: *member
    environment:
      ETCDCTL_ENDPOINTS: unix:///var/lib/quorate/etcd.sock
      ETCD_NAME: n3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n3:2379
      ETCD_TIKV_RAW_ADVERTISE: n3:20160
      ETCD_TIKV_TXN_ADVERTISE: n3:21160
    ports: ["127.0.0.1:32379:2379", "127.0.0.1:2183:2181"]
    volumes: ["n3:/var/lib/quorate"]

  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [monitoring]
    restart: unless-stopped
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../monitoring/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

  grafana:
    image: grafana/grafana:12.3.1
    profiles: [monitoring]
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/quorate.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana-datasources.yml:/etc/grafana/provisioning/datasources/quorate.yml:ro
      - ./grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/quorate.yml:ro
      - ../monitoring/dashboard.json:/etc/grafana/dashboards/quorate.json:ro

volumes:
  n1: {name: quorate-n1}
  n2: {name: quorate-n2}
  n3: {name: quorate-n3}
  prometheus: {name: quorate-prometheus}
