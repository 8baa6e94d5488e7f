# Three nodes that form one zone. docs/guides/kubernetes.md says what an overlay has to add.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - statefulset.yaml
  - services.yaml
  - disruption-budget.yaml
  - network-policy.yaml
configMapGenerator:
  - name: discovery
    literals:
      - ZONE=default
      - DEPLOY_ENV=prod
      # The headless Service, whose name stands for all pods.
      - DISCOVERY_NODES=discovery-nodes:7171
