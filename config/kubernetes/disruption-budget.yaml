apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: discovery
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: discovery
