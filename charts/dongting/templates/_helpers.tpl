{{/* The labels that select the Pods of this release. */}}
{{- define "dongting.labels" -}}
app.kubernetes.io/name: dongting
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The domain in which each Pod has its name. */}}
{{- define "dongting.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The variables ORDINAL and HOST, which tell a container about its Pod. */}}
{{- define "dongting.identity" -}}
- name: ORDINAL
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
- name: HOST
  value: {{ .Release.Name }}-$(ORDINAL).{{ include "dongting.domain" . }}
{{- end }}

{{/* A map of settings as flags. YAML reads yes and no as booleans, and Helm reads numbers as floating point. */}}
{{- define "dongting.flags" -}}
{{- range $name, $value := . }}
- {{ printf "--%s" $name | quote }}
{{- if kindIs "bool" $value }}
- {{ ternary "yes" "no" $value | quote }}
{{- else if kindIs "float64" $value }}
- {{ int64 $value | quote }}
{{- else }}
- {{ toString $value | replace "$" "$$" | quote }}
{{- end }}
{{- end }}
{{- end }}

{{/* The probes of a container, given their port and the path for liveness. A node may need minutes to load its data. */}}
{{- define "dongting.probes" -}}
startupProbe:
  httpGet: {path: {{ .live | quote }}, port: {{ .port }}}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 900
livenessProbe:
  httpGet: {path: {{ .live | quote }}, port: {{ .port }}}
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 8
readinessProbe:
  httpGet: {path: {{ .ready | quote }}, port: {{ .port }}}
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 3
{{- end }}

{{- define "dongting.restrictions" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
