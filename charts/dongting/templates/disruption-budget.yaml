{{- if gt (int .Values.replicas) 1 }}
# One Pod at a time, whatever their number: a group may have only three voters.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dongting.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "dongting.labels" . | nindent 6 }}
{{- end }}
