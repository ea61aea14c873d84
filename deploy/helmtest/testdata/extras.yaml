# Static files from a ConfigMap, in a directory that a variable allows.
extraVolumes:
  - {name: assets, configMap: {name: assets}}
extraVolumeMounts:
  - {name: assets, mountPath: /var/www, readOnly: true}
extraEnv:
  - {name: QUORATE_TRAFFIC__ALLOWED_DIRECTORIES, value: /var/www}
extraEnvFrom:
  - secretRef: {name: dns, optional: true}
extraInitContainers:
  - name: version
    image: replaced-by-the-test
    args: [version]
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
config:
  shared:
    rules:
      - {path_prefix: /static, replace_prefix: /, action: files, root: /var/www}
