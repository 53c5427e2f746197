# Generated from deploy/helm/nactor by "make manifest".
#
# A three-node cluster. Set the image, and before the first deployment create the cluster key:
#
#   openssl rand -hex 32 | kubectl create secret generic nactor --from-file=cluster-key=/dev/stdin
#   kubectl apply -f deploy/kubernetes/nactor.yaml
#
# Applications use the address nactor:8848. A rolling upgrade replaces one node at a time and waits until it is ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nactor
  labels:
    app: nactor
    app.kubernetes.io/name: nactor
    app.kubernetes.io/instance: "nactor"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: nactor}
---
# A pod without data joins the others, or waits until this many pods without data have met.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nactor-nodes
  labels:
    app: nactor
    app.kubernetes.io/name: nactor
    app.kubernetes.io/instance: "nactor"
data:
  replicas: "3"
---
apiVersion: v1
kind: Service
metadata:
  name: nactor
  labels:
    app: nactor
    app.kubernetes.io/name: nactor
    app.kubernetes.io/instance: "nactor"
spec:
  selector: {app: nactor}
  ports:
    - {name: http, port: 8848}
    # A client's session is its TCP connection, so a service mesh must not proxy it as HTTP/2.
    - {name: grpc, port: 9848, appProtocol: tcp}
---
# Headless service that gives each node a DNS name. Nodes use it to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: nactor-nodes
  labels:
    app: nactor
    app.kubernetes.io/name: nactor
    app.kubernetes.io/instance: "nactor"
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: nactor}
  ports:
    - {name: http, port: 8848}
    - {name: grpc, port: 9848, appProtocol: tcp}
    - {name: actors, port: 9849}
    - {name: gossip, port: 9850}
    - {name: gossip-udp, port: 9850, protocol: UDP}
    - {name: raft, port: 7848}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: nactor
  labels:
    app: nactor
    app.kubernetes.io/name: nactor
    app.kubernetes.io/instance: "nactor"
  annotations:
    checksum/pod: "bd29b8ceab516050c7d821565f9afd810940df20fb461b9f176b118a33ff87a0"
spec:
  serviceName: nactor-nodes
  replicas: 3
  # Bootstrapping the cluster needs all nodes at once.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {app: nactor}
  template:
    metadata:
      labels:
        app: nactor
        app.kubernetes.io/name: nactor
        app.kubernetes.io/instance: "nactor"
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      # The variables that describe other services could be taken for settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 10001
        runAsGroup: 10001
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: nactor}
      containers:
        - name: nactor
          image: "nactor:0.10.0"
          imagePullPolicy: IfNotPresent
          env:
            - {name: MODE, value: cluster}
            - {name: EMBEDDED_STORAGE, value: embedded}
            - name: STATEFULSET_POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: NACOS_INETUTILS_IP_ADDRESS, value: "$(STATEFULSET_POD).nactor-nodes"}
            - {name: NACTOR_CLUSTER_JOIN, value: "nactor-nodes:8848,nactor-0.nactor-nodes:8848"}
            - {name: NACTOR_CLUSTER_MIN_VOTERS, value: "3"}
            - name: NACTOR_CLUSTER_BOOTSTRAP_EXPECT
              valueFrom:
                configMapKeyRef: {name: nactor-nodes, key: replicas, optional: true}
            - name: NACTOR_CLUSTER_KEY
              valueFrom:
                secretKeyRef: {name: "nactor", key: "cluster-key"}
            - {name: NACTOR_SHUTDOWN_DELAY, value: "5000"}
          ports:
            - {name: http, containerPort: 8848}
            - {name: grpc, containerPort: 9848}
            - {name: actors, containerPort: 9849}
            - {name: gossip, containerPort: 9850}
            - {name: gossip-udp, containerPort: 9850, protocol: UDP}
            - {name: raft, containerPort: 7848}
          startupProbe:
            httpGet: {path: /nacos/v1/console/health/liveness, port: http}
            periodSeconds: 2
            failureThreshold: 150
          readinessProbe:
            httpGet: {path: /nacos/v1/console/health/readiness, port: http}
            periodSeconds: 3
          livenessProbe:
            httpGet: {path: /nacos/v1/console/health/liveness, port: http}
            periodSeconds: 10
            failureThreshold: 6
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 500m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /home/nacos/data}
            - {name: data, mountPath: /home/nacos/logs, subPath: logs}
      volumes:
        - name: logs # used with a small data volume
          emptyDir: {sizeLimit: 3Gi}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
