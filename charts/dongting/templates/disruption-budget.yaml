{{- if include "dongting.enabled" . }}
{{- $name := include "dongting.name" . }}
{{- if gt (int .Values.replicas) 1 }}
# One Pod at a time, whatever their number: a group may have only three voters.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  {{- include "dongting.metadata" (dict "root" .) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "dongting.selector" . | nindent 6 }}
{{- end }}
{{- end }}
