# Autoscaling: KEDA starts workers when their generator has work, and scales to zero when it has
# none. There is one worker per 500 samples; set that to about ten minutes of one worker's output.
#
# KEDA needs a token, and must trust the cluster's CA: mount ca.pem under /custom/ca in its operator.
#
#     kubectl create secret generic hone-keda --from-literal=token="$(hone token create keda --role viewer)"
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
        # Replace "default" with the servers' namespace.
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
