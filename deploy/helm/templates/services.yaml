{{- $name := include "quorate.name" . -}}
{{- define "quorate.service" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quorate.name" . }}{{ .suffix }}
  labels:
    {{- include "quorate.labels" . | nindent 4 }}
    app.kubernetes.io/component: {{ trimPrefix "-" .suffix | default "traffic" }}
  annotations: {{ .annotations | default dict | toJson }}
spec:
  selector: {{- include "quorate.labels" . | nindent 4 }}
{{- end }}
{{- $root := dict "Release" .Release -}}
{{ include "quorate.service" (merge (dict "suffix" "" "annotations" .Values.service.annotations) $root) }}
  type: {{ .Values.service.type }}
  {{- with .Values.service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  ports: {{ toJson .Values.service.ports }}
---
{{ include "quorate.service" (merge (dict "suffix" "-mcmp") $root) }}
  ports: [{name: mcmp, port: 6666}]
---
# Replicas must find each other before they are ready.
{{ include "quorate.service" (merge (dict "suffix" "-peers") $root) }}
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: cluster, port: 7300}
    - {name: gossip, port: 7301}
    {{- if .Values.serviceMonitor.enabled }}
    - {name: metrics, port: 7303}
    {{- end }}
---
# Shows the startup probe whether any pod receives traffic.
{{ include "quorate.service" (merge (dict "suffix" "-ready") $root) }}
  clusterIP: None
  ports: [{name: cluster, port: 7300}]
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ include "quorate.labels" . | fromYaml | merge (deepCopy .Values.serviceMonitor.labels) | toJson }}
spec:
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "quorate.labels" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints: [{port: metrics, interval: {{ .Values.serviceMonitor.interval }}}]
{{- end }}
