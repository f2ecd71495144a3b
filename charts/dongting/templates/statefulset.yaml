{{- $gateway := .Values.gateway }}
{{- $keys := required "set keySecret to the Secret that has cluster.key; see docs/HELM.md" .Values.keySecret }}
{{- $image := required "set image to the image that you built from the Containerfile" .Values.image }}
{{- if and (not .Values.created) (lt (int .Values.replicas) (int .Values.initialMembers)) }}
{{- fail "replicas is lower than initialMembers; to create a smaller cluster, lower both" }}
{{- end }}
{{- if and $gateway.enabled (eq (empty $gateway.tlsSecret) (not $gateway.plain)) }}
{{- fail "set either gateway.tlsSecret or gateway.plain" }}
{{- end }}
{{- $members := list }}
{{- $endpoints := list "tcp://$(HOST):9332" }}
{{- range until (int .Values.initialMembers) }}
{{- $host := printf "%s-%d.%s" $.Release.Name (add1 .) (include "dongting.domain" $) }}
{{- $members = append $members (printf "%d=tcp://%s:9331,tcp://%s:9332" (add1 .) $host $host) }}
{{- $endpoints = append $endpoints (printf "tcp://%s:9332" $host) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dongting.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  replicas: {{ int .Values.replicas }}
  ordinals: {start: 1}
  podManagementPolicy: Parallel # no node is ready until a quorum runs
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "dongting.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "dongting.labels" . | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 45 # above stop-timeout
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch # a node refuses its own key file if the group may read it
        seccompProfile: {type: RuntimeDefault}
      {{- with pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "dongting.labels" . | nindent 18 }}
        {{- end }}
      containers:
        - name: node
          image: {{ $image | quote }}
          command:
            - sh
            - -c
            - |
              set -f
              id=$ORDINAL
              {{- range $ordinal, $id := .Values.replaced }}
              {{- if le (int $id) (int $.Values.replicas) }}
              {{- fail "a node id in replaced must be above replicas" }}
              {{- end }}
              [ "$ORDINAL" != {{ int $ordinal }} ] || id={{ int $id }}
              {{- end }}
              set -- --node-id "$id" --data-dir "/var/lib/dongting/node-$id" "$@"
              if [ "$id" -gt {{ int .Values.initialMembers }} ]; then
                  [ "$ORDINAL" = 1 ] && seed=2 || seed=1
                  exec dtd --seed "tcp://{{ .Release.Name }}-$seed.{{ include "dongting.domain" . }}:9331" "$@"
              fi
              {{- if and .Values.created (gt (int .Values.initialMembers) 1) }}
              others=
              for member in $MEMBERS; do
                  [ "${member%%=*}" = "$id" ] || others="$others $member"
              done
              exec dtd --cluster-id {{ int64 .Values.clusterId }} --join yes --members "$others" "$@"
              {{- else }}
              exec dtd --cluster-id {{ int64 .Values.clusterId }} --members "$MEMBERS" "$@"
              {{- end }}
            - dtd
          args:
            - --admin-socket=/var/lib/dongting/admin.sock
            - --replicate=tcp://$(HOST):9331
            - --service=tcp://$(HOST):9332
            - --metrics=tcp://*:9333
            - --cluster-key=/run/dongting/keys/cluster.key
            {{- include "dongting.flags" .Values.settings | trim | nindent 12 }}
          env:
            {{- include "dongting.identity" . | nindent 12 }}
            - {name: MEMBERS, value: {{ join " " $members | quote }}}
            - {name: DTCTL_ENDPOINT, value: "ipc:///var/lib/dongting/admin.sock"}
          ports:
            - {name: peer, containerPort: 9331}
            - {name: client, containerPort: 9332}
            - {name: metrics, containerPort: 9333}
          {{- include "dongting.probes" (dict "port" "metrics" "live" "/livez" "ready" "/readyz") | nindent 10 }}
          securityContext: {{- include "dongting.restrictions" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/dongting}
            - {name: cluster-key, mountPath: /run/dongting/keys, readOnly: true}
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
          env: {{- include "dongting.identity" . | nindent 12 }}
          ports:
            - {name: etcd, containerPort: 2379}
            - {name: etcd-metrics, containerPort: 2381}
          # Restarting the gateway does not help while no node answers.
          # A fault in etcd's users affects every gateway, and must not take all nodes out of the Service.
          {{- include "dongting.probes" (dict "port" "etcd-metrics" "live" "/livez?exclude=serializable_read" "ready" "/readyz?exclude=auth") | nindent 10 }}
          securityContext: {{- include "dongting.restrictions" . | nindent 12 }}
          resources: {{- toYaml $gateway.resources | nindent 12 }}
          volumeMounts:
            - {name: gateway-key, mountPath: /run/dongting/keys, readOnly: true}
            {{- if not $gateway.plain }}
            - {name: tls, mountPath: /run/dongting/tls, readOnly: true}
            {{- end }}
        {{- end }}
      volumes:
        - name: cluster-key
          secret: {secretName: {{ $keys | quote }}, defaultMode: 288, items: [{key: cluster.key, path: cluster.key}]} # 0440
        {{- if $gateway.enabled }}
        - name: gateway-key
          secret: {secretName: {{ $keys | quote }}, defaultMode: 288, items: [{key: gateway.key, path: gateway.key}]}
        {{- if not $gateway.plain }}
        - name: tls
          secret: {secretName: {{ $gateway.tlsSecret | quote }}, defaultMode: 288}
        {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
