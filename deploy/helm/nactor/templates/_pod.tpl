{{/* The pod template. A change of it restarts the pods. */}}
{{- define "nactor.pod" -}}
{{- $name := include "nactor.name" . -}}
metadata:
  labels:
    {{- include "nactor.labels" . | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ quote $key }}: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
    {{- end }}
  {{- end }}
spec:
  terminationGracePeriodSeconds: 60
  automountServiceAccountToken: false
  # The variables that describe other services could be taken for settings.
  enableServiceLinks: false
  securityContext:
    {{- $user := .Values.podSecurityContext | default (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) }}
    {{- mergeOverwrite (dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault")) $user | toYaml | nindent 4 }}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {app: {{ $name }}}
  {{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
  {{- with $value }}
  {{ $field }}:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  {{- with .Values.priorityClassName }}
  priorityClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- range . }}
    - {{ set (deepCopy .) "labelSelector" (.labelSelector | default (dict "matchLabels" (dict "app" $name))) | toJson }}
    {{- end }}
  {{- end }}
  containers:
    - name: nactor
      image: {{ include "nactor.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      env:
        {{- include "nactor.env" . | nindent 8 }}
      ports:
        - {name: http, containerPort: 8848}
        - {name: grpc, containerPort: 9848}
        - {name: actors, containerPort: 9849}
        - {name: gossip, containerPort: 9850}
        - {name: gossip-udp, containerPort: 9850, protocol: UDP}
        - {name: raft, containerPort: 7848}
        {{- if (.Values.dns).enabled }}
        - {name: dns, containerPort: 5353, protocol: UDP}
        - {name: dns-tcp, containerPort: 5353}
        {{- end }}
      startupProbe:
        httpGet: {path: /nacos/v1/console/health/liveness, {{ include "nactor.probe" . }}}
        periodSeconds: 2
        failureThreshold: 150
      readinessProbe:
        httpGet: {path: /nacos/v1/console/health/readiness, {{ include "nactor.probe" . }}}
        periodSeconds: 3
      livenessProbe:
        httpGet: {path: /nacos/v1/console/health/liveness, {{ include "nactor.probe" . }}}
        periodSeconds: 10
        failureThreshold: 6
      resources:
        {{- toYaml .Values.resources | nindent 8 }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: data, mountPath: /home/nacos/data}
        {{- if include "nactor.keepsLogs" . }}
        - {name: data, mountPath: /home/nacos/logs, subPath: logs}
        {{- else }}
        - {name: logs, mountPath: /home/nacos/logs}
        {{- end }}
        {{- if .Values.tls.existingSecret }}
        - {name: tls, mountPath: /home/nacos/tls, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - name: logs # used with a small data volume
      emptyDir: {sizeLimit: 3Gi}
    {{- with .Values.tls.existingSecret }}
    - name: tls
      secret: {secretName: {{ quote . }}, defaultMode: 288} # 0440
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
