{{- $name := include "nactor.name" . }}
{{- $https := empty .Values.tls.existingSecret | ternary "" ", appProtocol: https" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "nactor.labels" . | nindent 4 }}
spec:
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: 8848{{ $https }}}
    # A client's session is its TCP connection, so a service mesh must not proxy it as HTTP/2.
    - {name: grpc, port: 9848, appProtocol: tcp}
---
# Headless service that gives each node a DNS name. Nodes use it to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{- include "nactor.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: {{ $name }}}
  ports:
    - {name: http, port: 8848{{ $https }}}
    - {name: grpc, port: 9848, appProtocol: tcp}
    - {name: actors, port: 9849}
    - {name: gossip, port: 9850}
    - {name: gossip-udp, port: 9850, protocol: UDP}
    - {name: raft, port: 7848}
