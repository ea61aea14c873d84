# An unmodified image under `quorate agent`. See docs/getting-started-spring-boot.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  # An old pod stops only after its successor has had time to register.
  minReadySeconds: 5
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      # Longer than --stop-timeout (25s) plus the application's own shutdown.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile: {type: RuntimeDefault}
      volumes:
        - {name: agent, emptyDir: {}}
      initContainers:
        - name: agent
          image: REGISTRY/quorate:VERSION
          args: [agent, --copy-to, /agent/quorate]
          volumeMounts: [{name: agent, mountPath: /agent}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      containers:
        - name: shop
          image: REGISTRY/shop:VERSION
          command: [/agent/quorate, agent, --, java, -jar, /shop.jar]
          env:
            - {name: QUORATE_AGENT_MCMP, value: quorate-mcmp}
            - {name: QUORATE_AGENT_PORT, value: "8080"}
            - {name: QUORATE_AGENT_CONTEXT, value: /shop}
            - {name: QUORATE_AGENT_READY, value: /shop/actuator/health/readiness}
          readinessProbe:
            httpGet: {path: /shop/actuator/health/readiness, port: 8080}
            periodSeconds: 2
          resources:
            requests: {cpu: 250m, memory: 512Mi}
          volumeMounts: [{name: agent, mountPath: /agent, readOnly: true}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
