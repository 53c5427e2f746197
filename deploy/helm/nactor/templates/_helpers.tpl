{{/* The name of the objects, and the value of their selector. Changing it would orphan the volumes. */}}
{{- define "nactor.name" -}}
{{ .Release.Name }}{{ if not (contains "nactor" .Release.Name) }}-nactor{{ end }}
{{- end }}

{{- define "nactor.labels" -}}
app: {{ include "nactor.name" . }}
app.kubernetes.io/name: nactor
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "nactor.image" -}}
{{- $tag := .Values.image.tag -}}
{{- /* A number in a values file is a float, which would print as 2.0261231e+07. */ -}}
{{ .Values.image.repository }}:{{ kindIs "string" $tag | ternary $tag (int64 $tag | toString) | default .Chart.AppVersion }}
{{- end }}

{{- define "nactor.clusterKeySecret" -}}
{{ .Values.clusterKey.existingSecret | default (include "nactor.name" .) }}
{{- end }}

{{/* Not empty if the data volume has 5 GB or more, so that logs cannot fill it. */}}
{{- define "nactor.keepsLogs" -}}
{{ regexFind "^([5-9]|[1-9][0-9]+)([.][0-9]*)?G|^[1-9][0-9.]*T" .Values.persistence.size }}
{{- end }}

{{/* The kubelet does not verify the certificate. */}}
{{- define "nactor.probe" -}}
port: http{{ if .Values.tls.existingSecret }}, scheme: HTTPS{{ end }}
{{- end }}
