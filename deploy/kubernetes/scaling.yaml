# Autoscaling: KEDA starts workers when their generator has work, and scales to zero when it has
# none. There is one worker per 500 samples; set that to about ten minutes of one worker's output.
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
        url: http://hone.default.svc:7070/v1/demand?generator=shapes
        valueLocation: samples
        targetValue: "500"
