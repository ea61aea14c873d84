# Pods 0 to 2 are permanent. Further pods leave the cluster when they stop.
replicas: 3
image:
  repository: quorate
  tag: ""  # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []
clusterDomain: cluster.local
# A Secret whose key "secret" holds the output of `quorate secret`. Required with `helm template` and Argo CD.
existingSecret: ""
# quorate's configuration, merged over the chart's defaults. It must say who can register a worker:
# set mcmp.tokens_file or mcmp.allowed_cidrs.
config: {}
# An upgrade that changes config.shared fails, unless this confirms that you run `quorate config apply` after it.
applySharedSeparately: false
# Secrets, such as TLS certificates. Each is mounted at /etc/quorate/secrets/NAME.
secretMounts: []
# Further items of the pod's volumes and initContainers, and of its container's volumeMounts, env and envFrom.
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []
extraEnv: []
extraEnvFrom: []
service:
  type: ClusterIP
  annotations: {}
  externalTrafficPolicy: ""
  # Each targetPort must be in config.traffic.listeners.
  ports:
    - {name: http, port: 80, targetPort: 8080}
persistence:
  enabled: true
  size: 2Gi
  storageClass: ""
# A replica adapts to limits.memory. 512Mi suits most clusters: see "Memory limits" in docs/performance.md.
resources:
  requests: {cpu: 100m, memory: 128Mi}
# "required" never places two replicas on one node.
antiAffinity: preferred
# "auto" prefers to spread the replicas over topology.kubernetes.io/zone. A list replaces that constraint.
# An item without a labelSelector applies to the replicas.
topologySpreadConstraints: auto
# The pod label that holds each replica's replica.zone, such as topology.kubernetes.io/zone.
zoneLabel: ""
nodeSelector: {}
tolerations: []
podAnnotations: {}
# An existing ServiceAccount. The pods never mount its token.
serviceAccountName: ""
# true lets the platform assign the user and group IDs instead of 65532. "auto" detects OpenShift.
openShift: auto
# Each key replaces the chart's default for that key, for the pod and for its container.
podSecurityContext: {}
securityContext: {}
# Further arguments of `quorate health` in the probes, such as a client certificate for config.admin.tls.
probeArgs: []
# Must exceed replica.ready_delay plus replica.drain_timeout by 15 seconds.
terminationGracePeriodSeconds: 90
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
# To recover from quorum loss, the number of the surviving pod (0 to 2). Stops all pods while it is set.
recoverFrom: -1
# Starts the pods with --finalize, for data from before release 0.9.0. See docs/upgrades.md.
finalize: false
