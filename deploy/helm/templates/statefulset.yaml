{{- $name := include "quorate.name" . -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "quorate.labels" . | fromYaml)) -}}
{{- $spread := dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  replicas: {{ ternary .Values.replicas 0 (lt (int .Values.recoverFrom) 0) }}
  serviceName: {{ $name }}-peers
  podManagementPolicy: Parallel  # the first pod cannot become ready alone
  selector:
    matchLabels: {{- include "quorate.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ print (include "quorate.config" .) (toJson .Values.config) | sha256sum | quote }}
        kubectl.kubernetes.io/default-container: quorate  # otherwise kubectl prints a notice if there are init containers
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
          {{- end }}
      topologySpreadConstraints:
        {{- range ternary .Values.topologySpreadConstraints (list $spread) (kindIs "slice" .Values.topologySpreadConstraints) }}
        - {{ ternary . (set (deepCopy .) "labelSelector" $term.labelSelector) (hasKey . "labelSelector") | toJson }}
        {{- else }} []
        {{- end }}
      {{- include "quorate.pod" (dict "Values" .Values "Release" .Release "Chart" .Chart "Capabilities" .Capabilities) | nindent 6 }}
          args: [serve, --config, /etc/quorate/config/quorate.yaml{{ if .Values.finalize }}, --finalize{{ end }}]
          env:
            - name: QUORATE_CLUSTER__ADVERTISE_ADDRESS
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- with .Values.zoneLabel }}
            - name: QUORATE_REPLICA__ZONE
              valueFrom: {fieldRef: {fieldPath: {{ printf "metadata.labels['%s']" . | quote }}}}
            {{- end }}
            - name: QUORATE_ADDR
              value: {{ include "quorate.adminURL" . | quote }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          # The startup probe holds a rollout until this replica has joined. It does not run again,
          # so a later loss of quorum does not remove the pod from the Services.
          startupProbe:
            exec:
              command: {{ include "quorate.probe" (dict "Values" .Values "args" (list "--joined" "--ready-dns" (printf "%s-ready.%s." $name (include "quorate.domain" .)))) }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          readinessProbe:
            exec:
              command: {{ include "quorate.probe" (dict "Values" .Values "args" (list)) }}
            periodSeconds: 3
            timeoutSeconds: 5
          livenessProbe:
            exec:
              command: {{ include "quorate.probe" (dict "Values" .Values "args" (list "--live")) }}
            timeoutSeconds: 5
            failureThreshold: 6
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "quorate.labels" . | nindent 6 }}
