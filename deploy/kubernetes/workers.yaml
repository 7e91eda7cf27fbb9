# Workers with one GPU each. Before you apply this, replace the image "hone" with one that has your
# generator, and the generator "shapes" (built in, needs no GPU) with yours.
#
#     hone token create gpus --role worker > token
#     kubectl create secret generic hone-worker --from-file=token
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hone-worker
  labels: {app: hone-worker}
spec:
  # No "replicas": each "kubectl apply" would reset the number that KEDA or "kubectl scale" has set.
  selector:
    matchLabels: {app: hone-worker}
  template:
    metadata:
      labels: {app: hone-worker}
    spec:
      # The time that a pod has before it is killed. --grace below is a few seconds less.
      terminationGracePeriodSeconds: 30
      # The pod's own process 1 then reaps the orphans of generators.
      shareProcessNamespace: true
      securityContext: {runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000}
      tolerations:
        - {key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}
      containers:
        - name: worker
          image: hone
          env:
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: HONE_SERVER
              value: https://hone.$(NAMESPACE).svc:7070
            - name: HONE_TOKEN
              valueFrom: {secretKeyRef: {name: hone-worker, key: token}}
            # The image may have no user 1000. PyTorch and vLLM need a name, and a home for their caches.
            - {name: USER, value: hone}
            - {name: HOME, value: /cache}
            # "graphics" is for EGL and Vulkan.
            - {name: NVIDIA_DRIVER_CAPABILITIES, value: "compute,utility,graphics,video"}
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
          resources:
            requests: {cpu: "2", memory: 8Gi}
            limits: {memory: 8Gi, nvidia.com/gpu: "1"}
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
