{{- if ge (int .Values.recoverFrom) 0 }}
{{- if not .Values.persistence.enabled }}{{ fail "recoverFrom requires persistence.enabled" }}{{ end }}
{{- $pod := printf "%s-%d" (include "quorate.name" .) (int .Values.recoverFrom) -}}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "quorate.name" . }}-recover
  labels: {{- include "quorate.labels" . | nindent 4 }}
spec:
  backoffLimit: 10  # the command fails until all replicas have stopped
  template:
    spec:
      restartPolicy: OnFailure
      {{- include "quorate.pod" (dict "Values" .Values "Release" .Release "Chart" .Chart "Capabilities" .Capabilities "claim" (print "data-" $pod)) | nindent 6 }}
          args: [recover, --yes, --config, /etc/quorate/config/quorate.yaml, --set, replica.name={{ $pod }}]
          {{- with .Values.extraEnv }}
          env: {{ toJson . }}
          {{- end }}
{{- end }}
