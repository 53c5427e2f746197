{{/* Says how an upgrade would lose the quorum, or is empty. Takes a list of the context and the live StatefulSet. */}}
{{- define "nactor.quorumRisk" -}}
{{- $ := first . }}
{{- $live := last . }}
{{- $name := $live.metadata.name }}
{{- $container := first $live.spec.template.spec.containers }}
{{- $old := int $live.spec.replicas }}
{{- $new := int $.Values.replicas }}

{{- $ready := list }}
{{- $down := list }}
{{- $outdated := false }}
{{- range $i := until $old }}
  {{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $i) }}
  {{- if and $pod (lt $i $new) (ne (dig "metadata" "labels" "controller-revision-hash" "" $pod) (dig "status" "updateRevision" "" $live)) }}
    {{- $outdated = true }}
  {{- end }}
  {{- range dig "status" "conditions" (list) $pod }}
    {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $ready = append $ready $i }}{{ end }}
  {{- end }}
{{- end }}

{{- $changed := ne (dig "metadata" "annotations" "checksum/pod" "" $live) (include "nactor.pod" $ | sha256sum) }}
{{- /* Scaling in also resumes an earlier upgrade that waits for a surplus pod. */}}
{{- $restarts := or $changed (ne $container.image (include "nactor.image" $)) (and $outdated (lt $new $old)) }}

{{- /* The controller stops all surplus pods at once. It restarts the others from the last to the first, and
       waits for those that it has restarted, but not for a pod that is down and comes later. */}}
{{- $risk := "" }}
{{- range $i := until $old }}
  {{- $kept := sub $new (len $down) }}
  {{- if not (has $i $ready) }}
    {{- if lt $i $new }}{{ $down = append $down (printf "%s-%d" $name $i) }}{{ end }}
  {{- else if and $down (or $restarts (ge $i $new)) (le (mul 2 (sub $kept (lt $i $new | ternary 1 0))) (max $old $new)) }}
    {{- $risk = printf "stopping %s-%d would lose the quorum while these pods are not ready: %s. Repair them first" $name $i (join ", " $down) }}
  {{- else if and $restarts (lt $i $new) (lt $new $old) (le (mul 2 (sub $kept 1)) $old) }}
    {{- $risk = "scaling in while the pods restart would lose the quorum: change replicas in an upgrade of its own, once all pods are up to date" }}
  {{- end }}
{{- end }}

{{- if eq $old 0 }}
  {{- /* Any of the pods may have kept its vote when all stopped. A StatefulSet that 0.4.0 has left stores their number in NACOS_SERVERS. */}}
  {{- $before := dig "data" "replicas" 0 (lookup "v1" "ConfigMap" $.Release.Namespace (printf "%s-nodes" $name)) | int }}
  {{- range $container.env }}{{ if eq .name "NACOS_SERVERS" }}{{ $before = len (splitList " " .value) }}{{ end }}{{ end }}
  {{- if lt $new $before }}
    {{- $risk = printf "the cluster had %d pods before it was scaled to zero: start them all, and then scale in" $before }}
  {{- end }}
{{- else if le (mul 2 $new) $old }}
  {{- $risk = printf "replicas=%d would leave %d nodes without a quorum: keep more than half of them" $new $old }}
{{- end }}
{{- $risk }}
{{- end }}
