# The dashboard and the metrics ask for no token, and show every app.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: discovery
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: discovery
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: api
        - port: tls
        - port: consul
        - port: dns
          protocol: UDP
        - port: dns-tcp
        - port: eureka
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - port: admin
