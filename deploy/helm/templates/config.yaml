{{- include "quorate.checkRegistration" . -}}
{{- include "quorate.checkShared" . -}}
{{- $name := include "quorate.name" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
data:
  quorate.yaml: |
    {{- mergeOverwrite (include "quorate.config" . | fromYaml) .Values.config | toYaml | nindent 4 }}
{{- if not .Values.existingSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "quorate.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep  # like the volumes
# Without access to the cluster, every rendering generates a new secret, which must not replace this one.
immutable: true
data:
  secret: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "secret" (randBytes 32 | sha256sum | b64enc) | quote }}
{{- end }}
