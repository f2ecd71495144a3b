{{- $monitor := .Values.serviceMonitor | default dict }}
{{- if and (include "dongting.enabled" .) $monitor.enabled }}
{{- $jobs := dict "metrics" "dongting" }}
{{- if .Values.gateway.enabled }}
{{- $_ := set $jobs "etcd-metrics" "dongting-etcd" }}
{{- end }}
# Only the Service of the nodes has these ports, and it also lists Pods that are not ready.
# Our alerts select the job dongting, and etcd's select every job with etcd in its name.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "dongting.name" . }}
  {{- include "dongting.metadata" (dict "root" . "labels" $monitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "dongting.selector" . | nindent 6 }}
  endpoints:
    {{- range $port, $job := $jobs }}
    - port: {{ $port }}
      {{- with $monitor.interval }}
      interval: {{ . | quote }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
    {{- end }}
{{- end }}
