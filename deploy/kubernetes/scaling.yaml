# Generated from deploy/chart by "just manifests"; edit a copy. Replace the image "hone" with yours, and any
# "default" in a URL with your namespace. docs/fleet.md shows how to create the secrets.
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: hone-worker
spec:
  scaleTargetRef:
    name: hone-worker
  minReplicaCount: 0
  maxReplicaCount: 16
  pollingInterval: 15
  cooldownPeriod: 300
  triggers:
    - type: metrics-api
      metadata:
        # KEDA runs in another namespace, so this URL names that of the servers.
        url: https://hone.default.svc:7070/v1/demand?generator=shapes
        valueLocation: samples
        targetValue: "500"
        authMode: bearer
      authenticationRef: {name: hone-keda}
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: hone-keda
spec:
  secretTargetRef:
    - {parameter: token, name: hone-keda, key: token}
