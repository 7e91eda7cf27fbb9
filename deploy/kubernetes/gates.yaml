# Gate machines, scaled by KEDA. Before you apply it, replace "hone" by an image with your gate programs.
# They use the secret "hone-lake" of servers.yaml, and KEDA the authentication "hone-keda" of scaling.yaml.
#
#     hone token create gates --role gate > token
#     kubectl create secret generic hone-gates --from-file=token
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hone-gates
  labels: {app: hone-gates}
spec:
  # No "replicas": each "kubectl apply" would reset the number that KEDA or "kubectl scale" has set.
  selector:
    matchLabels: {app: hone-gates}
  template:
    metadata:
      labels: {app: hone-gates}
    spec:
      # --grace below is a few seconds less.
      terminationGracePeriodSeconds: 30
      # The pod's own process 1 then reaps the orphans of gate programs.
      shareProcessNamespace: true
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
      containers:
        - name: gates
          image: hone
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
          resources:
            requests: {cpu: "8", memory: 6Gi}
            limits: {memory: 6Gi}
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
  # Machines audit each other. With gates that the servers have too, 0 is enough.
  minReplicaCount: 2
  maxReplicaCount: 32
  pollingInterval: 15
  cooldownPeriod: 300
  triggers:
    - type: metrics-api
      metadata:
        # Replace "default" by the servers' namespace.
        url: https://hone.default.svc:7070/v1/gates
        valueLocation: pool.wanted_slots
        # The same as --slots.
        targetValue: "8"
        authMode: bearer
      authenticationRef: {name: hone-keda}
