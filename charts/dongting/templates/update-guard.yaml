{{- if and (include "dongting.enabled" .) (gt (int .Values.replicas) 1) (ne (toString .Values.updateGuard) "false") }}
{{- $name := include "dongting.name" . }}
{{- /* Both objects belong to no namespace, so their name has it. */}}
{{- $guard := printf "%s.%s.dongting" $name .Release.Namespace }}
# A rolling update ignores the disruption budget, and restarts a Pod even if one with a lower ordinal is down. This policy
# refuses the controller's request to delete a ready Pod until all are available. The controller keeps trying.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $guard }}
  {{- include "dongting.metadata" (dict "root" .) | nindent 2 }}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: apps/v1, kind: StatefulSet}
  matchConstraints:
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ .Release.Namespace | quote }}}
    objectSelector:
      matchLabels: {{- include "dongting.selector" . | nindent 8 }}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [DELETE]}
  matchConditions:
    - name: by-the-controller
      expression: >-
        request.userInfo.username in
        ['system:serviceaccount:kube-system:statefulset-controller', 'system:kube-controller-manager']
    - name: pod-is-ready
      expression: oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
    - name: pod-is-not-scaled-away
      expression: int(oldObject.metadata.labels['apps.kubernetes.io/pod-index']) <= params.spec.replicas
  validations:
    - expression: params.status.?availableReplicas.orValue(0) >= params.spec.replicas
      message: >-
        the update waits until all Pods are ready, because a restart could cost the quorum.
        If a Pod needs the update to get ready, delete that Pod
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $guard }}
  {{- include "dongting.metadata" (dict "root" .) | nindent 2 }}
spec:
  policyName: {{ $guard }}
  validationActions: [Deny]
  paramRef: {name: {{ $name | quote }}, namespace: {{ .Release.Namespace | quote }}, parameterNotFoundAction: Allow}
{{- end }}
