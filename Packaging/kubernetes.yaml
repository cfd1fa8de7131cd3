# A Synod cluster of three members, each with its own volume. Clients connect to synod-client:2379 for the etcd API and to
# synod-client:2181 for the ZooKeeper API. TLS and authentication are off; see docs/operations/kubernetes.md.
apiVersion: v1
kind: Service
metadata: {name: synod, labels: {app: synod}}
spec:
  clusterIP: None
  # Members must resolve each other's names before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: synod}
  ports:
    - {name: peers, port: 2380}
---
apiVersion: v1
kind: Service
metadata: {name: synod-client, labels: {app: synod}}
spec:
  selector: {app: synod}
  ports:
    - {name: etcd, port: 2379}
    - {name: zookeeper, port: 2181}
---
# Only the members can reach the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: synod}
spec:
  podSelector: {matchLabels: {app: synod}}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {app: synod}}}]
      ports: [{port: 2380}]
    - ports: [{port: 2379}, {port: 2181}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: synod}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: synod}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: synod}
spec:
  serviceName: synod
  replicas: 3
  # The cluster bootstraps only when all initial members are running, so the pods must start together.
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: synod}}
  template:
    metadata:
      labels: {app: synod}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "2379"}
    spec:
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: synod}}}
      terminationGracePeriodSeconds: 30
      containers:
        - name: synod
          image: synod
          command: [synod, serve]
          args:
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/synod/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(POD_NAME).synod:2379
            - --listen-zookeeper=0.0.0.0:2181
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD_NAME).synod:2380
            - --initial-cluster=synod-0=http://synod-0.synod:2380,synod-1=http://synod-1.synod:2380,synod-2=http://synod-2.synod:2380
            - --initial-cluster-token=synod
            - --auto-compaction-retention=1h
            - --log-format=json
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: peers, containerPort: 2380}
            - {name: zookeeper, containerPort: 2181}
          readinessProbe:
            httpGet: {path: /readyz, port: 2379}
            periodSeconds: 5
          # A member accepts connections only after it has verified its store, and repaired it if necessary.
          startupProbe:
            httpGet: {path: /livez, port: 2379}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /livez, port: 2379}
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/synod}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
