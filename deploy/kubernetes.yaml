# Three replicas that keep their records in Lease objects of their own namespace. They need the
# Secret `idgen` with the key `token`. See docs/guides/deploy.md.

apiVersion: v1
kind: ServiceAccount
metadata:
  name: idgen
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: idgen
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: idgen
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: idgen}
subjects:
  - {kind: ServiceAccount, name: idgen}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: idgen
data:
  server.toml: |
    [limits]
    drain-delay = "10s"   # until every node has removed a stopping pod from the Service
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: idgen
  labels: {app.kubernetes.io/name: idgen}
spec:
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/name: idgen}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels: {app.kubernetes.io/name: idgen}
    spec:
      serviceAccountName: idgen
      # Kubernetes would add variables that begin with IDGEN_ for the Service.
      enableServiceLinks: false
      # The drain delay, the open requests, and the time to give numbers back.
      terminationGracePeriodSeconds: 40
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: idgen}
      containers:
        - name: idgen
          # Replace this with the name under which you have pushed the image of the Containerfile.
          image: registry.example/idgen:0.3.0
          args:
            - serve
            - --listen=0.0.0.0:7474
            - --config=/etc/idgen/config/server.toml
            - --token-file=/etc/idgen/secrets/token
            - --log-format=json
            - --threads=2
          env:
            - {name: IDGEN_STORE, value: "kubernetes:"}
          ports:
            - {name: http, containerPort: 7474}
          # A restart does not help while the store is down, so liveness ignores the store.
          livenessProbe:
            httpGet: {path: /health/live, port: http}
            periodSeconds: 10
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /health/ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/idgen/config, readOnly: true}
            - {name: secrets, mountPath: /etc/idgen/secrets, readOnly: true}
      volumes:
        - {name: config, configMap: {name: idgen}}
        - {name: secrets, secret: {secretName: idgen, defaultMode: 0440}}
---
apiVersion: v1
kind: Service
metadata:
  name: idgen
  labels: {app.kubernetes.io/name: idgen}
spec:
  selector: {app.kubernetes.io/name: idgen}
  ports:
    - {name: http, port: 7474, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: idgen
spec:
  maxUnavailable: 1
  # An outage of the store makes all pods unready. That must not block the drain of a node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: idgen}
