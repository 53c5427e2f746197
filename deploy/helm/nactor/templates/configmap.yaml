{{- if eq .Values.mode "cluster" -}}
# A pod without data joins the others, or waits until this many pods without data have met.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "nactor.name" . }}-nodes
  labels:
    {{- include "nactor.labels" . | nindent 4 }}
data:
  replicas: {{ quote .Values.replicas }}
{{- end }}
