# Generated from deploy/chart by "just manifests"; edit a copy. Replace the image "hone" with yours, and any
# "default" in a URL with your namespace. docs/fleet.md shows how to create the secrets.
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hone-worker
  labels: {app: hone-worker}
spec:
  # No "replicas": each update would reset the number that KEDA or "kubectl scale" has set.
  # An old pod stops before its replacement starts, because the cluster may have no room for both.
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 100%}
  selector:
    matchLabels: {app: hone-worker}
  template:
    metadata:
      labels:
        app: hone-worker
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
      tolerations:
        - effect: NoSchedule
          key: nvidia.com/gpu
          operator: Exists
      # --grace below is five seconds less.
      terminationGracePeriodSeconds: 30
      containers:
        - name: worker
          image: "hone"
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources:
            limits:
              memory: 8Gi
              nvidia.com/gpu: "1"
            requests:
              cpu: "2"
              memory: 8Gi
          env:
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: HONE_SERVER
              value: https://hone.$(NAMESPACE).svc:7070
            - name: HONE_TOKEN
              valueFrom: {secretKeyRef: {name: hone-worker, key: token}}
            # The image may have no user 1000, but PyTorch and vLLM need a name, and a home for their caches.
            # The capability "graphics" is for EGL and Vulkan.
            - {name: HOME, value: "/cache"}
            - {name: NVIDIA_DRIVER_CAPABILITIES, value: "compute,utility,graphics,video"}
            - {name: USER, value: "hone"}
          # GKE mounts the driver under /usr/local/nvidia and sets no paths. A shell appends them,
          # because "env" would replace those of your image.
          command:
            - sh
            - -c
            - |
              export PATH="$PATH:/usr/local/nvidia/bin"
              export LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/usr/local/nvidia/lib64"
              exec honeworker "$@"
            - honeworker
          args:
            - work
            - --name=$(NAME)
            - --data=/data
            - --grace=25s
            - --gpus=all
            # - --generator-cmd=parts=python3 generator.py
            # - --run-code-of=perception
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: cache, mountPath: /cache}
            - {name: shm, mountPath: /dev/shm}
      volumes:
        - name: data
          emptyDir: {}
        - name: cache
          emptyDir: {}
        # The default of 64 MB is too small for PyTorch's shared tensors. It counts against the memory limit.
        - name: shm
          emptyDir: {medium: Memory, sizeLimit: 2Gi}
