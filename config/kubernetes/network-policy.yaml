# The admin port asks for no token, and gives out the whole registry.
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
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
      ports:
        - port: admin
