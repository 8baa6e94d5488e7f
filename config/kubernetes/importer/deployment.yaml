apiVersion: apps/v1
kind: Deployment
metadata:
  name: discovery-importer
spec:
  # Of two importers, the slower one could undo a change for a moment.
  replicas: 1
  # Recreate would wait for the pod of a dead machine, which never finishes terminating.
  strategy:
    rollingUpdate:
      maxSurge: 0
      maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: discovery-importer
  template:
    metadata:
      labels:
        app.kubernetes.io/name: discovery-importer
    spec:
      serviceAccountName: discovery-importer
      # The links would be variables that begin with DISCOVERY_.
      enableServiceLinks: false
      # By default the pod of a dead machine is replaced only after five minutes.
      tolerations:
        - key: node.kubernetes.io/unreachable
          effect: NoExecute
          tolerationSeconds: 10
        - key: node.kubernetes.io/not-ready
          effect: NoExecute
          tolerationSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: importer
          image: discovery:2.0.0
          args: [kubernetes, import, --cluster=$(CLUSTER), "--metrics=0.0.0.0:7173"]
          envFrom:
            - configMapRef:
                name: discovery-importer
          env:
            - name: DISCOVERY_TOKEN
              valueFrom:
                secretKeyRef:
                  name: discovery-importer
                  key: token
                  optional: true
          ports:
            - name: metrics
              containerPort: 7173
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
