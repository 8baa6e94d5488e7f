# For the nodes: they find each other by this name, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: discovery-nodes
  labels:
    # For a ServiceMonitor's selector and jobLabel: the alerts need the job name discovery.
    app.kubernetes.io/name: discovery
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: discovery
  ports:
    - name: api
      port: 7171
      targetPort: api
    - name: admin
      port: 7172
      targetPort: admin
---
# For clients: only ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: discovery
spec:
  # APISIX drops its upstreams if two of its reads in a row reach different nodes.
  sessionAffinity: ClientIP
  selector:
    app.kubernetes.io/name: discovery
  ports:
    - name: api
      port: 7171
      targetPort: api
    - name: tls
      port: 7443
      targetPort: tls
    - name: consul
      port: 8500
      targetPort: consul
    - name: dns
      port: 8600
      targetPort: dns
      protocol: UDP
    - name: dns-tcp
      port: 8600
      targetPort: dns-tcp
    - name: eureka
      port: 8761
      targetPort: eureka
