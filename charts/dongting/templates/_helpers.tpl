{{/*
`helm upgrade --reuse-values` keeps the defaults of the older chart, so every value that was added after 0.3.0 may be
missing. Its default is therefore empty, or is in the templates.
*/}}

{{/* Not empty unless the value `enabled` is false. */}}
{{- define "dongting.enabled" -}}
{{ if ne (toString .Values.enabled) "false" }}yes{{ end }}
{{- end }}

{{/* The name of the StatefulSet, from which all other names follow. */}}
{{- define "dongting.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The labels that select the Pods of this cluster. */}}
{{- define "dongting.selector" -}}
app.kubernetes.io/name: dongting
app.kubernetes.io/instance: {{ include "dongting.name" . | quote }}
{{- end }}

{{/* The labels and annotations of an object, given the root context and the object's own ones. */}}
{{- define "dongting.metadata" -}}
{{- $values := .root.Values }}
{{- $standard := dict "app.kubernetes.io/managed-by" .root.Release.Service "app.kubernetes.io/version" .root.Chart.AppVersion }}
{{- $_ := printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." | set $standard "helm.sh/chart" }}
{{- $selector := include "dongting.selector" .root | fromYaml -}}
labels: {{- mergeOverwrite $standard ($values.commonLabels | default dict) (.labels | default dict) $selector | toYaml | nindent 2 }}
{{- with mergeOverwrite dict ($values.commonAnnotations | default dict) (.annotations | default dict) }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The image. global.imageRegistry applies unless the image's name begins with a registry. */}}
{{- define "dongting.image" -}}
{{- $image := required "set image to the image that you built from the Containerfile" .Values.image }}
{{- $registry := (.Values.global).imageRegistry | default "" | trimAll "/" }}
{{- if and $registry (not (regexMatch "^([^/]*[.:][^/]*|localhost)/" $image)) }}{{ $registry }}/{{ end }}{{ $image }}
{{- end }}

{{/* The seconds that a Pod gets to stop: 15 more than stop-timeout, and at least 45. */}}
{{- define "dongting.gracePeriod" -}}
{{- $timeout := "" }}
{{- range .Values.env }}{{ if eq .name "DTD_STOP_TIMEOUT" }}{{ $timeout = .value }}{{ end }}{{ end }}
{{- $timeout = get (.Values.settings | default dict) "stop-timeout" | default $timeout | toString }}
{{- $units := dict "ms" 0.001 "" 1 "s" 1 "m" 60 "h" 3600 "d" 86400 }}
{{- $seconds := 0 }}
{{- range regexFindAll "[0-9.]+[a-z]*" $timeout -1 }}
{{- $seconds = mulf (regexFind "[0-9.]+" .) (get $units (regexFind "[a-z]+" .)) | addf $seconds }}
{{- end }}
{{- ceil $seconds | int | add 15 | max 45 }}
{{- end }}

{{/* The value `affinity`, with one Pod on each machine unless it has a podAntiAffinity, which may be empty. */}}
{{- define "dongting.affinity" -}}
{{- $affinity := .Values.affinity | default dict }}
{{- $selector := dict "matchLabels" (include "dongting.selector" . | fromYaml) }}
{{- $rule := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $default := dict "requiredDuringSchedulingIgnoredDuringExecution" (list $rule) }}
{{- $result := omit $affinity "podAntiAffinity" }}
{{- with hasKey $affinity "podAntiAffinity" | ternary $affinity.podAntiAffinity $default }}
{{- $result = set $result "podAntiAffinity" . }}
{{- end }}
{{- toYaml $result }}
{{- end }}

{{/* The flags that dtd gets both for a restore and for a start. */}}
{{- define "dongting.nodeFlags" -}}
- --admin-socket=/var/lib/dongting/admin.sock
- --replicate=tcp://$(HOST):9331
- --service=tcp://$(HOST):9332
- --metrics=tcp://*:9333
- --cluster-key=/run/dongting/keys/cluster.key
{{- include "dongting.flags" . }}
{{- end }}

{{/* Shell commands that set the variable `id` to the id of the Pod's node. */}}
{{- define "dongting.nodeId" -}}
id=$ORDINAL
{{- range $ordinal, $id := .Values.replaced }}
{{- if le (int $id) (int $.Values.replicas) }}
{{- fail "a node id in replaced must be above replicas" }}
{{- end }}
[ "$ORDINAL" != {{ int $ordinal }} ] || id={{ int $id }}
{{- end }}
{{- end }}

{{/* The environment of a container, given the root context, the values with `env` and `envFrom`, and its own variables. */}}
{{- define "dongting.environment" -}}
env:
  {{- include "dongting.identity" .root | nindent 2 }}
  {{- with concat (.own | default list) (.values.env | default list) }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with .values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The domain in which each Pod has its name. */}}
{{- define "dongting.domain" -}}
{{ include "dongting.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The variables ORDINAL and HOST, which tell a container about its Pod. */}}
{{- define "dongting.identity" -}}
- name: ORDINAL
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
- name: HOST
  value: {{ include "dongting.name" . }}-$(ORDINAL).{{ include "dongting.domain" . }}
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
