# The IDs that OpenShift's restricted policy assigns to a pod that has none.
openShift: true
podSecurityContext: {fsGroup: 1000680000}
securityContext: {runAsUser: 1000680000}
