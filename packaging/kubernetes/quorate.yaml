# Three members, each on another machine. Clients connect to http://quorate-client:2379.
#   kubectl apply -f packaging/kubernetes/quorate.yaml
# The image comes from `./dev package image`; push it to your registry and change its name below.
apiVersion: v1
kind: Service
metadata:
  name: quorate # gives each member a name: quorate-0.quorate
  labels: {app: quorate}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find one another before they are ready
  selector: {app: quorate}
  ports:
    - {name: peer, port: 2380}
    - {name: client, port: 2379}
---
apiVersion: v1
kind: Service
metadata:
  name: quorate-client
  labels: {app: quorate}
spec:
  selector: {app: quorate}
  ports:
    - {name: client, port: 2379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: quorate}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
  labels: {app: quorate}
spec:
  serviceName: quorate
  replicas: 3
  podManagementPolicy: Parallel # a member is ready only when two run
  selector:
    matchLabels: {app: quorate}
  template:
    metadata:
      labels: {app: quorate}
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: quorate}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: quorate
          image: quorate:0.2.0
          command: [quorate, serve]
          env:
            - name: ETCD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: ETCD_DATA_DIR, value: /var/lib/quorate/member}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "http://$(ETCD_NAME).quorate:2379"}
            - {name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380"}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://$(ETCD_NAME).quorate:2380"}
            - name: ETCD_INITIAL_CLUSTER
              value: "quorate-0=http://quorate-0.quorate:2380,quorate-1=http://quorate-1.quorate:2380,quorate-2=http://quorate-2.quorate:2380"
            - {name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381"}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          startupProbe:
            # A failed startup probe kills the pod, so it does not ask about other services than etcd's API.
            httpGet: {path: /readyz/linearizable_read, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            failureThreshold: 8
          resources:
            requests: {cpu: 200m, memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/quorate}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
