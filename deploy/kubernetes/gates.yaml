# Generated from deploy/chart by "just manifests"; edit a copy. Replace the image "hone" with yours, and any
# "default" in a URL with your namespace. docs/fleet.md shows how to create the secrets.
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hone-gates
  labels: {app: hone-gates}
spec:
  # No "replicas": each update would reset the number that KEDA or "kubectl scale" has set.
  # An old pod stops before its replacement starts, because the cluster may have no room for both.
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 100%}
  selector:
    matchLabels: {app: hone-gates}
  template:
    metadata:
      labels:
        app: hone-gates
    spec:
      automountServiceAccountToken: false
      # The pod's own process 1 then reaps the orphans of generators and gate programs.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # --grace below is five seconds less.
      terminationGracePeriodSeconds: 30
      containers:
        - name: gates
          image: "hone"
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources:
            limits:
              memory: 6Gi
            requests:
              cpu: "8"
              memory: 6Gi
          env:
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: HONE_SERVER
              value: https://hone.$(NAMESPACE).svc:7070
            - name: HONE_TOKEN
              valueFrom: {secretKeyRef: {name: hone-gates, key: token}}
          envFrom:
            - secretRef: {name: hone-lake}
          command: [hone]
          args:
            - gate
            - work
            - --name=$(NAME)
            - --lake=$(LAKE)
            - --data=/data
            - --slots=8
            - --grace=25s
            # - --gate-cmd=sharp=python3 gate.py
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - name: data
          emptyDir: {}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: hone-gates
spec:
  scaleTargetRef:
    name: hone-gates
  minReplicaCount: 2
  maxReplicaCount: 32
  pollingInterval: 15
  cooldownPeriod: 300
  triggers:
    - type: metrics-api
      metadata:
        # KEDA runs in another namespace, so this URL names that of the servers.
        url: https://hone.default.svc:7070/v1/gates
        valueLocation: pool.wanted_slots
        targetValue: "8"
        authMode: bearer
      authenticationRef: {name: hone-keda}
