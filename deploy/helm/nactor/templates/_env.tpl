{{/* The server's settings. Secrets appear only as references. */}}
{{- define "nactor.env" -}}
- {name: MODE, value: {{ .Values.mode }}}
{{- if .Values.database.url }}
- {name: SPRING_DATASOURCE_PLATFORM, value: {{ hasPrefix "jdbc:postgresql:" .Values.database.url | ternary "postgresql" "mysql" }}}
- {name: DB_URL, value: {{ quote .Values.database.url }}}
{{ include "nactor.fromSecret" (list "DB_USER" .Values.database.existingSecret "username") }}
{{ include "nactor.fromSecret" (list "DB_PASSWORD" .Values.database.existingSecret "password") }}
{{- else }}
- {name: EMBEDDED_STORAGE, value: embedded}
{{- end }}
{{- if eq .Values.mode "cluster" }}
{{- /* Nothing here depends on replicas, so scaling restarts no pod. Nodes have these names in their stored data. */}}
- name: STATEFULSET_POD
  valueFrom:
    fieldRef: {fieldPath: metadata.name}
- {name: NACOS_INETUTILS_IP_ADDRESS, value: "$(STATEFULSET_POD).{{ include "nactor.name" . }}-nodes"}
{{- /* Pod 0 is named, so that a pod that kubectl adds to a release of one waits for it, and forms no store of its own. */}}
- {name: NACTOR_CLUSTER_JOIN, value: "{{ include "nactor.name" . }}-nodes:8848,{{ include "nactor.name" . }}-0.{{ include "nactor.name" . }}-nodes:8848"}
- {name: NACTOR_CLUSTER_MIN_VOTERS, value: "3"}
{{- /* Optional, because a rollback may delete the ConfigMap. Without it, a pod only joins. */}}
- name: NACTOR_CLUSTER_BOOTSTRAP_EXPECT
  valueFrom:
    configMapKeyRef: {name: {{ include "nactor.name" . }}-nodes, key: replicas, optional: true}
{{ include "nactor.fromSecret" (list "NACTOR_CLUSTER_KEY" (include "nactor.clusterKeySecret" .) .Values.clusterKey.key) }}
{{- end }}
{{- with .Values.auth.existingSecret }}
- {name: NACOS_AUTH_ENABLE, value: "true"}
{{ include "nactor.fromSecret" (list "NACOS_AUTH_TOKEN" . "token-key") }}
{{ include "nactor.fromSecret" (list "NACTOR_AUTH_ADMIN_PASSWORD" . "admin-password") }}
{{- end }}
{{- if and .Values.auth.allowPublic (not .Values.auth.existingSecret) }}
- {name: NACOS_CORE_AUTH_ENABLED, value: "false"}
{{- end }}
{{- if .Values.tls.existingSecret }}
- {name: SERVER_SSL_ENABLED, value: "true"}
- {name: SERVER_SSL_CERTIFICATE, value: /home/nacos/tls/tls.crt}
- {name: SERVER_SSL_CERTIFICATE_PRIVATE_KEY, value: /home/nacos/tls/tls.key}
- {name: NACTOR_SSL_PLAIN, value: {{ quote .Values.tls.allowPlaintext }}}
- {name: NACOS_REMOTE_SERVER_RPC_TLS_ENABLE_TLS, value: "true"}
- {name: NACOS_REMOTE_SERVER_RPC_TLS_CERT_CHAIN_FILE, value: /home/nacos/tls/tls.crt}
- {name: NACOS_REMOTE_SERVER_RPC_TLS_CERT_PRIVATE_KEY, value: /home/nacos/tls/tls.key}
- {name: NACOS_REMOTE_SERVER_RPC_TLS_COMPATIBILITY, value: {{ quote .Values.tls.allowPlaintext }}}
{{- end }}
{{- if (.Values.dns).enabled }}
- {name: NACOS_NAMING_DNS_ENABLED, value: "true"}
- {name: NACOS_NAMING_DNS_BIND_ADDRESS, value: "0.0.0.0"}
{{- end }}
{{- /* Requests arrive for some seconds after SIGTERM. A preStop hook would need a shell, or Kubernetes 1.30. */}}
{{- if and (eq .Values.mode "cluster") (not (contains `"name":"NACTOR_SHUTDOWN_DELAY"` (toJson .Values.extraEnv))) }}
- {name: NACTOR_SHUTDOWN_DELAY, value: "5000"}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* Takes a list of the variable, the Secret and its key. */}}
{{- define "nactor.fromSecret" -}}
- name: {{ index . 0 }}
  valueFrom:
    secretKeyRef: {name: {{ index . 1 | quote }}, key: {{ index . 2 | quote }}}
{{- end }}
