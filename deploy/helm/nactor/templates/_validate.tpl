{{/* The checks that the schema cannot make, or cannot explain. */}}
{{- define "nactor.validate" -}}
{{- $name := include "nactor.name" . }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) }}
  {{- fail (printf "%s cannot name a Service and its pods: use a release name that starts with a letter, has no dots, and has at most 45 characters" $name) }}
{{- end }}

{{- with .Values.database }}
  {{- if and (or .url .existingSecret) (not (and .existingSecret (regexMatch "^jdbc:(mysql|mariadb|postgresql):" .url))) }}
    {{- fail "a database needs both database.existingSecret and a database.url that starts with jdbc:mysql:, jdbc:mariadb: or jdbc:postgresql:" }}
  {{- end }}
  {{- if regexMatch "(?i)[?&(,]password=|//[^/?]*:[^/?]*@" .url }}
    {{- fail "database.url has a password, which anyone who can list pods could read: move it to database.existingSecret" }}
  {{- end }}
{{- end }}

{{- /* lookup finds nothing under helm template. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- range (first .spec.template.spec.containers).env }}
    {{- if and (eq .name "MODE") (ne .value $.Values.mode) }}
      {{- fail (printf "the volumes have data of mode=%s: keep that mode, or install another release and restore a backup there (docs/backup.md)" .value) }}
    {{- end }}
  {{- end }}
  {{- if and (eq $.Values.mode "cluster") (not (has (toString $.Values.skipQuorumCheck) (list "true" (toString $.Release.Revision)))) }}
    {{- with include "nactor.quorumRisk" (list $ .) }}
      {{- fail (printf "%s (docs/kubernetes.md). No pod was stopped. To proceed anyway, add --set skipQuorumCheck=%d" . $.Release.Revision) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
