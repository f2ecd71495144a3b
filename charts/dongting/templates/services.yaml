{{- if include "dongting.enabled" . }}
{{- $name := include "dongting.name" . }}
# Gives each Pod its name. The nodes must find each other before they can become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  {{- include "dongting.metadata" (dict "root" .) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "dongting.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 9331}
    - {name: metrics, port: 9333}
    {{- if .Values.gateway.enabled }}
    - {name: etcd-metrics, port: 2381}
    {{- end }}
---
# Leads clients to the Pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "dongting.metadata" (dict "root" . "labels" (.Values.service).labels "annotations" (.Values.service).annotations) | nindent 2 }}
spec:
  selector: {{- include "dongting.selector" . | nindent 4 }}
  ports:
    - {name: client, port: 9332}
    {{- if (.Values.console).tlsSecret }}
    - {name: https, port: 9334}
    {{- end }}
    {{- if (.Values.zeromq).enabled }}
    - {name: zeromq, port: 9335}
    {{- end }}
    {{- if .Values.gateway.enabled }}
    - {name: etcd, port: 2379}
    {{- end }}
{{- end }}
