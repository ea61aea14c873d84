replicas: 3
image:
  repository: quorate
  tag: ""  # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []
clusterDomain: cluster.local
existingSecret: ""
config: {}
secretMounts: []
service:
  type: ClusterIP
  annotations: {}
  externalTrafficPolicy: ""
  ports:
    - {name: http, port: 80, targetPort: 8080}
persistence:
  enabled: true
  size: 2Gi
  storageClass: ""
resources:
  requests: {cpu: 100m, memory: 128Mi}
antiAffinity: preferred
nodeSelector: {}
tolerations: []
podAnnotations: {}
terminationGracePeriodSeconds: 90
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
recoverFrom: -1
