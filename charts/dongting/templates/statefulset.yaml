{{- if include "dongting.enabled" . }}
{{- $name := include "dongting.name" . }}
{{- $gateway := .Values.gateway }}
{{- $console := (.Values.console).tlsSecret }}
{{- $user := .Values.userId | default 10001 }}
{{- $keys := required "set keySecret to the Secret that has cluster.key; see docs/operate/HELM.md" .Values.keySecret }}
{{- $image := include "dongting.image" . }}
{{- $restore := .Values.restore | default dict }}
{{- if and $restore.path (not $restore.volume) }}
{{- fail "set restore.volume to the volume that has restore.path" }}
{{- end }}
{{- if and $restore.volume (not $restore.path) (not .Values.created) }}
{{- fail "set restore.path to the backup's path within restore.volume" }}
{{- end }}
{{- if and .Release.IsInstall (not .Values.created) (lt (int .Values.replicas) (int .Values.initialMembers)) }}
{{- fail "replicas is lower than initialMembers; to create a smaller cluster, lower both" }}
{{- end }}
{{- if and $gateway.enabled (eq (empty $gateway.tlsSecret) (not $gateway.plain)) }}
{{- fail "set either gateway.tlsSecret or gateway.plain" }}
{{- end }}
{{- $members := list }}
{{- $endpoints := list "tcp://$(HOST):9332" }}
{{- range until (int .Values.initialMembers) }}
{{- $host := printf "%s-%d.%s" $name (add1 .) (include "dongting.domain" $) }}
{{- $members = append $members (printf "%d=tcp://%s:9331,tcp://%s:9332" (add1 .) $host $host) }}
{{- $endpoints = append $endpoints (printf "tcp://%s:9332" $host) }}
{{- end }}
{{- $variables := list (dict "name" "MEMBERS" "value" (join " " $members)) (dict "name" "DTCTL_ENDPOINT" "value" "ipc:///var/lib/dongting/admin.sock") }}
{{- /* The variable is empty if the Pod lacks the label, and the node is then in no zone. */}}
{{- $zone := list (dict "name" "DTD_ZONE" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.labels['topology.kubernetes.io/zone']"))) }}
{{- range .Values.env }}{{ if eq .name "DTD_ZONE" }}{{ $zone = list }}{{ end }}{{ end }}
{{- /* Tar streams of backups need a temporary directory, and the image's file system is read-only. */}}
{{- $temporary := list (dict "name" "TMPDIR" "value" "/var/lib/dongting") }}
{{- range .Values.env }}{{ if eq .name "TMPDIR" }}{{ $temporary = list }}{{ end }}{{ end }}
{{- /* An older image would refuse a flag, but only reports a variable that it does not know. */}}
{{- $rejoin := list (dict "name" "DTD_REJOIN" "value" "yes") }}
{{- range .Values.env }}{{ if eq .name "DTD_REJOIN" }}{{ $rejoin = list }}{{ end }}{{ end }}
{{- $variables = concat $variables $zone $temporary $rejoin }}
{{- $environment := include "dongting.environment" (dict "root" . "values" .Values "own" $variables) }}
{{- /* There are no default limits: a node sizes its memory-max by them, and they would starve a running cluster. */}}
{{- $resources := .Values.resources | default (dict "requests" (dict "cpu" "250m" "memory" "512Mi")) }}
{{- $pullSecrets := list }}
{{- range concat (.Values.imagePullSecrets | default list) ((.Values.global).imagePullSecrets | default list) }}
{{- $pullSecrets = append $pullSecrets (kindIs "string" . | ternary (dict "name" .) .) | uniq }}
{{- end }}
{{- $zones := dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "dongting.metadata" (dict "root" .) | nindent 2 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ int .Values.replicas }}
  ordinals: {start: 1}
  podManagementPolicy: Parallel # no node is ready until a quorum runs
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "dongting.selector" . | nindent 6 }}
  template:
    metadata:
      {{- include "dongting.metadata" (dict "root" . "labels" .Values.podLabels "annotations" .Values.podAnnotations) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ include "dongting.gracePeriod" . }}
      securityContext:
        runAsNonRoot: true
        {{- if not (kindIs "string" $user) }}
        runAsUser: {{ int64 $user }}
        runAsGroup: {{ int64 $user }}
        fsGroup: {{ int64 $user }}
        {{- end }}
        fsGroupChangePolicy: OnRootMismatch # a node refuses its own key file if the group may read it
        seccompProfile: {type: RuntimeDefault}
      imagePullSecrets: {{- toYaml $pullSecrets | nindent 8 }}
      {{- with pick .Values "nodeSelector" "tolerations" "priorityClassName" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      affinity: {{- include "dongting.affinity" . | nindent 8 }}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints | default (list $zones) }}
        {{- $selector := .labelSelector | default (dict "matchLabels" (include "dongting.selector" $ | fromYaml)) }}
        - {{ set (deepCopy .) "labelSelector" $selector | toJson }}
        {{- end }}
      {{- if $restore.path }}
      initContainers:
        - name: restore
          image: {{ $image | quote }}
          # The directory gets its name only when it is complete, so an interrupted restore starts again.
          command:
            - sh
            - -c
            - |
              set -ef
              {{- include "dongting.nodeId" . | nindent 14 }}
              data=/var/lib/dongting/node-$id
              if [ -e "$data" ] || [ "$id" -gt {{ int .Values.initialMembers }} ]; then
                  echo "nothing to restore: node $id has its data, or gets it from the other nodes"
                  exit 0
              fi
              {{- if .Values.created }}
              echo "node $id has no data, but created is true: a backup must not be restored into a running cluster; see docs/operate/HELM.md" >&2
              exit 1
              {{- else }}
              rm -rf "$data.restoring"
              dtd --node-id "$id" --data-dir "$data.restoring" --cluster-id {{ int64 .Values.clusterId }} --members "$MEMBERS" "$@"
              mv "$data.restoring" "$data"
              sync /var/lib/dongting
              {{- end }}
            - dtd
          args:
            - {{ printf "--restore=/run/dongting/backup/%s" $restore.path | replace "$" "$$" | quote }}
            {{- if $restore.keySecret }}
            - --decrypt-with=/run/dongting/backup-key/backup.key
            {{- end }}
            {{- if $restore.salvage }}
            - --salvage
            {{- end }}
            {{- /* As a flag, `groups` would leave the other groups out of the restore. */}}
            {{- include "dongting.nodeFlags" (omit (.Values.settings | default dict) "groups") | nindent 12 }}
          {{- $environment | nindent 10 }}
          securityContext: {{- include "dongting.restrictions" . | nindent 12 }}
          resources: {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/dongting}
            - {name: cluster-key, mountPath: /run/dongting/keys, readOnly: true}
            - {name: backup, mountPath: /run/dongting/backup, readOnly: true}
            {{- if $restore.keySecret }}
            - {name: backup-key, mountPath: /run/dongting/backup-key, readOnly: true}
            {{- end }}
      {{- end }}
      containers:
        - name: node
          image: {{ $image | quote }}
          command:
            - sh
            - -c
            - |
              set -f
              {{- include "dongting.nodeId" . | nindent 14 }}
              set -- --node-id "$id" --data-dir "/var/lib/dongting/node-$id" "$@"
              if [ "$id" -gt {{ int .Values.initialMembers }} ]; then
                  [ "$ORDINAL" = 1 ] && seed=2 || seed=1
                  exec dtd --seed "tcp://{{ $name }}-$seed.{{ include "dongting.domain" . }}:9331" "$@"
              fi
              {{- if has (toString (get (.Values.settings | default dict) "rejoin")) (list "no" "false") }}
              until [ -n "$(ls -A "/var/lib/dongting/node-$id" 2> /dev/null)" ]; do
                  echo "node $id has no data, and waits for its volume or for dtd --create; see docs/operate/HELM.md"
                  sleep 5
              done
              {{- end }}
              exec dtd --cluster-id {{ int64 .Values.clusterId }} --members "$MEMBERS" "$@"
            - dtd
          args: {{- include "dongting.nodeFlags" .Values.settings | nindent 12 }}
            {{- if $console }}
            - --console=tcp://*:9334
            - --console-cert=/run/dongting/console/tls.crt
            - --console-key=/run/dongting/console/tls.key
            {{- end }}
            {{- if (.Values.zeromq).enabled }}
            - --zmq-api=tcp://*:9335
            {{- end }}
          {{- $environment | nindent 10 }}
          ports:
            - {name: peer, containerPort: 9331}
            - {name: client, containerPort: 9332}
            - {name: metrics, containerPort: 9333}
            {{- if $console }}
            - {name: https, containerPort: 9334}
            {{- end }}
            {{- if (.Values.zeromq).enabled }}
            - {name: zeromq, containerPort: 9335}
            {{- end }}
          {{- include "dongting.probes" (dict "port" "metrics" "live" "/livez" "ready" "/readyz") | nindent 10 }}
          securityContext: {{- include "dongting.restrictions" . | nindent 12 }}
          resources: {{- toYaml $resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/dongting}
            - {name: cluster-key, mountPath: /run/dongting/keys, readOnly: true}
            {{- if $console }}
            - {name: console-tls, mountPath: /run/dongting/console, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- if $gateway.enabled }}
        {{- $scheme := ternary "http" "https" $gateway.plain }}
        - name: gateway
          image: {{ $image | quote }}
          command: [dtetcd]
          args:
            - --endpoint={{ join "," $endpoints }}
            - --key=/run/dongting/keys/gateway.key
            - --listen={{ $scheme }}://0.0.0.0:2379
            - --advertise={{ $scheme }}://$(HOST):2379
            - --listen-metrics=http://0.0.0.0:2381
            {{- if not $gateway.plain }}
            - --cert=/run/dongting/tls/tls.crt
            - --cert-key=/run/dongting/tls/tls.key
            {{- if $gateway.clientCertificates }}
            - --client-ca=/run/dongting/tls/ca.crt
            {{- end }}
            {{- end }}
            {{- include "dongting.flags" $gateway.settings | trim | nindent 12 }}
          {{- include "dongting.environment" (dict "root" . "values" $gateway) | nindent 10 }}
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: etcd-metrics, containerPort: 2381}
          # Restarting the gateway does not help while no node answers.
          # A fault in etcd's users affects every gateway, and must not take all nodes out of the Service.
          {{- include "dongting.probes" (dict "port" "etcd-metrics" "live" "/livez?exclude=serializable_read" "ready" "/readyz?exclude=auth") | nindent 10 }}
          securityContext: {{- include "dongting.restrictions" . | nindent 12 }}
          resources: {{- $gateway.resources | default (dict "requests" (dict "cpu" "100m" "memory" "128Mi")) | toYaml | nindent 12 }}
          volumeMounts:
            - {name: gateway-key, mountPath: /run/dongting/keys, readOnly: true}
            {{- if not $gateway.plain }}
            - {name: tls, mountPath: /run/dongting/tls, readOnly: true}
            {{- end }}
        {{- end }}
      volumes:
        - name: cluster-key
          secret: {secretName: {{ $keys | quote }}, defaultMode: 288, items: [{key: cluster.key, path: cluster.key}]} # 0440
        {{- with $console }}
        - name: console-tls
          secret: {secretName: {{ . | quote }}, defaultMode: 288}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
        {{- if $gateway.enabled }}
        - name: gateway-key
          secret: {secretName: {{ $keys | quote }}, defaultMode: 288, items: [{key: gateway.key, path: gateway.key}]}
        {{- if not $gateway.plain }}
        - name: tls
          secret: {secretName: {{ $gateway.tlsSecret | quote }}, defaultMode: 288}
        {{- end }}
        {{- end }}
        {{- if $restore.path }}
        - {{ merge (dict "name" "backup") $restore.volume | toJson }}
        {{- with $restore.keySecret }}
        - name: backup-key
          secret: {secretName: {{ . | quote }}, defaultMode: 288, items: [{key: backup.key, path: backup.key}]}
        {{- end }}
        {{- end }}
  volumeClaimTemplates: # Kubernetes refuses any change here, so the common labels and annotations stay out.
    - metadata:
        name: data
        {{- with .Values.storage.labels }}
        labels: {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.storage.annotations }}
        annotations: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
{{- end }}
