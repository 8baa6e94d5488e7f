apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: discovery
spec:
  serviceName: discovery-nodes
  replicas: 3
  # No node needs another one to start.
  podManagementPolicy: Parallel
  # Time for clients to learn a new pod's address before the next pod goes.
  minReadySeconds: 10
  # With Delete, scaling to 0 would delete every store.
  persistentVolumeClaimRetentionPolicy:
    whenScaled: Retain
    whenDeleted: Retain
  selector:
    matchLabels:
      app.kubernetes.io/name: discovery
  template:
    metadata:
      labels:
        app.kubernetes.io/name: discovery
    spec:
      automountServiceAccountToken: false
      # The links would be variables that begin with DISCOVERY_.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 25
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: discovery
      # Not a second spread constraint: a machine without a zone label would be left out of both.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: discovery
      containers:
        - name: discovery
          image: discovery:2.0.0
          args:
            - serve
            - --listen=0.0.0.0:7171
            - --admin=0.0.0.0:7172
            - --advertise=$(POD_IP):7171
            - --host=$(POD_NAME)
            - --store=/var/lib/discovery
          envFrom:
            - configMapRef:
                name: discovery
          env:
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: DISCOVERY_TOKEN
              valueFrom:
                secretKeyRef:
                  name: discovery
                  key: token
          ports:
            - name: api
              containerPort: 7171
            - name: admin
              containerPort: 7172
            # These stay closed until a configuration file has their `listen`.
            - name: tls
              containerPort: 7443
            - name: consul
              containerPort: 8500
            - name: dns
              containerPort: 8600
              protocol: UDP
            - name: dns-tcp
              containerPort: 8600
            - name: eureka
              containerPort: 8761
          # The Service drops a pod while it ends, not before, so the node serves a moment longer.
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          # With admin.tls, all three probes need `scheme: HTTPS`.
          # A large store is read before the admin port opens.
          startupProbe:
            httpGet:
              path: /livez
              port: admin
            periodSeconds: 2
            failureThreshold: 60
          readinessProbe:
            httpGet:
              path: /readyz
              port: admin
            periodSeconds: 2
            timeoutSeconds: 2
          livenessProbe:
            httpGet:
              path: /livez
              port: admin
            periodSeconds: 10
            timeoutSeconds: 5
          # The node sizes its limits by the memory limit. A CPU limit would delay renewals.
          resources:
            requests:
              cpu: 250m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: store
              mountPath: /var/lib/discovery
  volumeClaimTemplates:
    - metadata:
        name: store
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 2Gi
