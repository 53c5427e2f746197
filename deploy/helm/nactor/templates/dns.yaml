{{- if (.Values.dns).enabled }}
{{- $name := include "nactor.name" . -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-dns
  labels:
    {{- include "nactor.labels" . | nindent 4 }}
spec:
  {{- with .Values.dns.clusterIP }}
  clusterIP: {{ quote . }}
  {{- end }}
  selector: {app: {{ $name }}}
  ports:
    {{- /* By name, so that a pod gets no queries before it has restarted with DNS. */}}
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp}
{{- end }}
