{{- define "quorate.name" -}}
{{ ternary .Release.Name (printf "%s-quorate" .Release.Name) (contains "quorate" .Release.Name) | trunc 50 | trimSuffix "-" }}
{{- end }}

{{- define "quorate.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorate.config" -}}
{{- $name := include "quorate.name" . -}}
replica:
  ready_delay: 5s
cluster:
  bootstrap_expect: 3
  permanent_replicas: [{{ $name }}-0, {{ $name }}-1, {{ $name }}-2]
  join: ["{{ $name }}-peers.{{ include "quorate.domain" . }}:7301"]
  secret_file: /etc/quorate/cluster/secret
mcmp:
  listeners: ["0.0.0.0:6666"]
  allowed_cidrs: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]
{{- if .Values.serviceMonitor.enabled }}
metrics:
  address: "0.0.0.0:7303"
{{- end }}
{{- end }}

{{/* The pod settings that the replicas and the recovery Job share. It ends inside the container. */}}
{{- define "quorate.pod" -}}
{{- $name := include "quorate.name" . -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
volumes:
  - name: config
    configMap: {name: {{ $name }}}
  - name: cluster-secret
    secret: {secretName: {{ .Values.existingSecret | default $name | quote }}, defaultMode: 288}  # 0440
  {{- range $i, $secret := .Values.secretMounts }}
  - name: secret-{{ $i }}
    secret: {secretName: {{ quote $secret }}, defaultMode: 288}
  {{- end }}
  {{- if .claim }}
  - name: data
    persistentVolumeClaim: {claimName: {{ .claim }}}
  {{- else if not .Values.persistence.enabled }}
  - name: data
    emptyDir: {}
  {{- end }}
containers:
  - name: quorate
    image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    resources: {{ toJson .Values.resources }}
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}
    volumeMounts:
      - {name: data, mountPath: /var/lib/quorate}
      - {name: config, mountPath: /etc/quorate/config, readOnly: true}
      - {name: cluster-secret, mountPath: /etc/quorate/cluster, readOnly: true}
      {{- range $i, $secret := .Values.secretMounts }}
      - {name: secret-{{ $i }}, mountPath: /etc/quorate/secrets/{{ $secret }}, readOnly: true}
      {{- end }}
{{- end }}
