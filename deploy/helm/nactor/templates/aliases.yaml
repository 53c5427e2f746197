{{- /* The Services of a replaced Nacos. Applications use them, so they outlast an upgrade without these values. */}}
{{- range $name, $service := (.Values.aliases | default dict).services }}
{{- $headless := eq (toString $service.spec.clusterIP) "None" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "nactor.labels" $ | nindent 4 }}
  annotations:
    {{- merge (dict "helm.sh/resource-policy" "keep") ($service.annotations | default dict) | toYaml | nindent 4 }}
spec:
  {{- omit $service.spec "selector" | toYaml | nindent 2 }}
  {{- if not $headless }}
  selector: {app: {{ include "nactor.name" $ }}}
  {{- else }}
---
# Each old pod's name leads to the cluster IP of a Service, and so to any ready node.
apiVersion: v1
kind: Endpoints
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "nactor.labels" $ | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
subsets:
  - addresses:
      {{- range $pod, $ip := required "a headless Service in aliases.services needs aliases.pods" $.Values.aliases.pods }}
      - {hostname: {{ quote $pod }}, ip: {{ quote $ip }}}
      {{- end }}
    ports:
      {{- range $service.spec.ports }}
      - {name: {{ .name | default "" | quote }}, port: {{ .targetPort | default .port | int }}}
      {{- end }}
  {{- end }}
{{- end }}
