# A Helm template of a Nacos cluster, with the names and variables of the nacos-k8s project. A second Nactor simulates Java.
{{- if not .Values.standalone }}
apiVersion: v1
kind: Service
metadata: {name: nacos-hs}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: nacos}
  ports: [{name: http, port: 8848}, {name: client-rpc, port: 9848}, {name: raft-rpc, port: 9849}, {name: old-raft-rpc, port: 7848}]
{{- end }}
---
apiVersion: v1
kind: Service
metadata: {name: nacos-cs}
spec:
  type: NodePort
  selector: {app: nacos}
  ports: [{name: http, port: 8848, nodePort: 30848}, {name: client-rpc, port: 9848}, {name: old-raft-rpc, port: 7848}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: nacos}
spec:
  serviceName: {{ if .Values.standalone }}nacos-cs{{ else }}nacos-hs{{ end }}
  replicas: {{ if .Values.standalone }}1{{ else }}3{{ end }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: nacos}
  template:
    metadata:
      labels: {app: nacos}
    spec:
      enableServiceLinks: false
      securityContext: {runAsUser: 0}
      containers:
        - name: nacos
          image: nactor:next
          resources: {requests: {cpu: 50m}}
          readinessProbe:
            httpGet: {path: /nacos/v1/console/health/readiness, port: 8848}
            periodSeconds: 2
          volumeMounts: [{name: data, mountPath: /home/nacos/data}]
          env:
            {{- if .Values.standalone }}
            - {name: MODE, value: standalone}
            - {name: TZ, value: CST-8}
            - {name: NACTOR_AS_VERSION, value: {{ .Values.version | default "2.5.1" }} }
            {{- else }}
            - {name: MODE, value: cluster}
            - {name: PREFER_HOST_MODE, value: hostname}
            - {name: NACOS_SERVERS, value: "{{ range until 3 }}nacos-{{ . }}.nacos-hs.default.svc.cluster.local:8848 {{ end }}"}
            - {name: NACTOR_CLUSTER_KEY, value: the-key-of-the-simulated-cluster}
            {{- end }}
            {{- if .Values.database }}
            - {name: NACOS_AUTH_ENABLE, value: "true"}
            - {name: NACOS_AUTH_TOKEN, value: "{{ .Values.key }}"}
            - {name: NACTOR_AUTH_ADMIN_PASSWORD, value: "{{ .Values.password }}"}
            - {name: SPRING_DATASOURCE_PLATFORM, value: mysql}
            - {name: MYSQL_SERVICE_HOST, value: 10.88.0.1}
            - {name: MYSQL_SERVICE_DB_NAME, value: "{{ .Values.database }}"}
            - {name: MYSQL_SERVICE_USER, value: nacos}
            - {name: MYSQL_SERVICE_PASSWORD, value: nacos}
            {{- else }}
            # No authentication: unlike Java's tokens, Nactor's are bound to their store.
            - {name: NACTOR_AUTH_TRUSTED_NETWORKS, value: 10.0.0.0/8}
            - {name: EMBEDDED_STORAGE, value: embedded}
            {{- end }}
  {{- if .Values.database }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  {{- else }}
      volumes: [{name: data, emptyDir: {}}]
  {{- end }}
