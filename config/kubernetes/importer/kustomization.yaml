# The importer of one cluster. docs/guides/importing-pods.md says what an overlay has to add.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - role.yaml
configMapGenerator:
  # CLUSTER has no default: two clusters of one name would cancel each other's pods.
  - name: discovery-importer
    literals:
      - DEPLOY_ENV=prod
      - DISCOVERY_NODES=discovery:7171
