{{- include "nactor.validate" . }}
{{- $name := include "nactor.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "nactor.labels" . | nindent 4 }}
  annotations:
    checksum/pod: {{ include "nactor.pod" . | sha256sum | quote }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ eq .Values.mode "cluster" | ternary .Values.replicas 1 }}
  # Bootstrapping the cluster needs all nodes at once.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {app: {{ $name }}}
  template:
    {{- include "nactor.pod" . | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.persistence.size }}}
