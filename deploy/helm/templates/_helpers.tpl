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

{{/* Fails unless the values say who can register a worker. The default networks include every pod. */}}
{{- define "quorate.checkRegistration" -}}
{{- $mcmp := .Values.config.mcmp | default dict -}}
{{- $requiresCertificates := not (empty $mcmp.listeners) -}}
{{- range $mcmp.listeners }}
{{- if not (and (kindIs "map" .) (eq (dig "tls" "client_auth" "" . | toString) "require")) }}{{ $requiresCertificates = false }}{{ end }}
{{- end }}
{{- if not (or $mcmp.tokens_file $mcmp.allowed_cidrs $requiresCertificates) }}
{{- fail "any pod could register a worker and receive your traffic: set config.mcmp.tokens_file, or set config.mcmp.allowed_cidrs to the workers' networks" }}
{{- end }}
{{- end }}

{{/* Fails if an upgrade changes config.shared, because a replica reads that section only when it creates a cluster. */}}
{{- define "quorate.checkShared" -}}
{{- $name := include "quorate.name" . -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "quorate.yaml" "" | fromYaml -}}
{{- $wanted := (toYaml .Values.config | fromYaml).shared -}}
{{- if and $installed $wanted (ne (toJson $installed.shared) (toJson $wanted)) (not .Values.applySharedSeparately) }}
{{- fail (printf "config.shared has changed, but an upgrade does not apply it: repeat the upgrade with --set applySharedSeparately=true, and then run `kubectl -n %s exec %s-0 -- quorate config apply /etc/quorate/config/quorate.yaml`" .Release.Namespace $name) }}
{{- end }}
{{- end }}

{{/* The URL of the admin port inside a pod. */}}
{{- define "quorate.adminURL" -}}
{{- $admin := .Values.config.admin | default dict -}}
{{- $address := $admin.address | default "127.0.0.1:7302" | toString -}}
{{ if ($admin.tls | default dict).cert_file }}https{{ else }}http{{ end }}://{{ regexReplaceAll `^(0\.0\.0\.0|\[::\])?:` $address "127.0.0.1:" }}
{{- end }}

{{/*
The command of a probe, which connects to QUORATE_ADDR. It must not read the configuration file, because
an upgrade changes that file in pods that still run with the old settings.
*/}}
{{- define "quorate.probe" -}}
{{- $tls := (.Values.config.admin | default dict).tls | default dict -}}
{{- $extra := .Values.probeArgs | default list -}}
{{- if and (eq (toString $tls.client_auth) "require") (not (contains "--cert-file" (join " " $extra))) }}
{{- fail "config.admin.tls.client_auth is require, so the probes need a client certificate: set probeArgs to [--cert-file, FILE, --key-file, FILE]" }}
{{- end }}
{{- if $tls.cert_file }}{{ $extra = prepend $extra "--no-verify" }}{{ end -}}
{{ concat (list "/usr/bin/quorate" "health") .args $extra | toJson }}
{{- end }}

{{/*
A security context: the first argument, with the keys of the second. The defaults are not in values.yaml,
because `helm upgrade --reuse-values` ignores values that a newer chart adds.
*/}}
{{- define "quorate.securityContext" -}}
{{- $context := first . -}}
{{- range $key, $value := last . }}{{ $_ := set $context $key $value }}{{ end -}}
{{ toJson $context }}
{{- end }}

{{/* The pod settings that the replicas and the recovery Job share. It ends inside the container. */}}
{{- define "quorate.pod" -}}
{{- $name := include "quorate.name" . -}}
{{- $pod := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- $container := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- $openShift := ternary .Values.openShift (.Capabilities.APIVersions.Has "security.openshift.io/v1") (kindIs "bool" .Values.openShift) -}}
{{- if not $openShift }}{{ $pod = merge $pod (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) }}{{ end -}}
automountServiceAccountToken: false
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext: {{ include "quorate.securityContext" (list $pod .Values.podSecurityContext) }}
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
  {{- range .Values.extraVolumes }}
  - {{ toJson . }}
  {{- end }}
{{- with .Values.extraInitContainers }}
initContainers: {{ toJson . }}
{{- end }}
containers:
  - name: quorate
    image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    resources: {{ toJson .Values.resources }}
    securityContext: {{ include "quorate.securityContext" (list $container .Values.securityContext) }}
    {{- with .Values.extraEnvFrom }}
    envFrom: {{ toJson . }}
    {{- end }}
    volumeMounts:
      - {name: data, mountPath: /var/lib/quorate}
      - {name: config, mountPath: /etc/quorate/config, readOnly: true}
      - {name: cluster-secret, mountPath: /etc/quorate/cluster, readOnly: true}
      {{- range $i, $secret := .Values.secretMounts }}
      - {name: secret-{{ $i }}, mountPath: /etc/quorate/secrets/{{ $secret }}, readOnly: true}
      {{- end }}
      {{- range .Values.extraVolumeMounts }}
      - {{ toJson . }}
      {{- end }}
{{- end }}
