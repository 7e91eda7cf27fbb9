# Objects are named after the release, written RELEASE below. docs/fleet.md shows how to create the secrets.

# Required: the image built from deploy/Containerfile, as REGISTRY/hone:TAG.
image: ""
# The names of secrets for pulling images.
imagePullSecrets: []
clusterDomain: cluster.local

# The object store of servers and gate machines: a bucket, or a volume.
lake:
  # s3://BUCKET/PREFIX. The secret RELEASE-lake has the AWS_ variables, and LAKE if this is empty.
  url: ""
  # A service account whose cloud role grants access to the bucket. It replaces the secret.
  serviceAccount: ""
  # Instead of a bucket: an existing PersistentVolumeClaim with the access mode ReadWriteMany.
  claim: ""

servers:
  # 3 or 5. Before you lower it, remove the last two nodes with "hone cluster remove".
  replicas: 3
  # Each server's volume. Kubernetes rejects a later change of these two.
  storage: 50Gi
  storageClass: ""
  # Host names to accept in addition to the service's, such as that of an ingress.
  hosts: []
  # Namespaces that the network policy admits in addition to the release's.
  clientNamespaces: [keda]
  # These keys also exist for workers and gates. "image" defaults to the one above, "args" are further flags, and
  # "labels" go on the pods.
  image: ""
  args: []
  env: []
  labels: {}
  nodeSelector: {}
  tolerations: []
  resources:
    requests: {cpu: "2", memory: 6Gi}
    limits: {memory: 6Gi}

workers:
  # Commands by generator name, such as {parts: python3 generator.py}. Without any, workers run the built-in "shapes".
  generators: {}
  # The owners whose projects these workers fetch and run, such as [perception]. See docs/security.md#code-on-workers.
  runCodeOf: []
  # NVIDIA GPUs per worker; 0 for none.
  gpus: 1
  # How many of them each generator process gets, as for torchrun.
  gpusPerProcess: 1
  # The size of /dev/shm, for PyTorch's shared tensors. It counts against the memory limit.
  sharedMemory: 2Gi
  # The time for draining before a pod is killed.
  graceSeconds: 30
  # How many workers an update replaces at once. A lower value limits the effect of a broken image, but the update
  # then stalls while that many pods are pending.
  maxUnavailable: 100%
  # Without autoscaling.
  replicas: 1
  # With autoscaling: one worker per samplesPerWorker of backlog. Choose about ten minutes of one worker's output.
  minReplicas: 0
  maxReplicas: 16
  samplesPerWorker: 500
  # With a price per hour, autoscaling instead follows "hone fleet rent", which compares all pools that have one.
  price: 0
  # Preemptions per machine and hour.
  preemptions: 0
  # The image needs honeworker and your generators, or the tools that install them, such as uv.
  image: ""
  args: []
  env: []
  labels: {}
  nodeSelector: {}
  tolerations:
    - {key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}
  resources:
    requests: {cpu: "2", memory: 8Gi}
    limits: {memory: 8Gi}

# Several kinds of workers. Each entry is a deployment RELEASE-worker-NAME, whose keys replace those of "workers":
#
#     pools:
#       render: {image: REGISTRY/renderer, generators: {parts: python3 parts.py}}
#       text: {gpus: 0, generators: {writer: python3 writer.py}}
#
# Without entries there is one deployment, RELEASE-worker.
pools: {}

# The gate pool. Without it, the servers run the gates.
gates:
  enabled: false
  # Commands by gate name, such as {sharp: python3 gate.py}. The built-in gates need no entry.
  programs: {}
  # The samples that a machine judges at a time. Request as many CPUs.
  slots: 8
  graceSeconds: 30
  maxUnavailable: 100%
  # Machines audit each other, which takes two. With gates that the servers have too, minReplicas may be 0.
  replicas: 2
  minReplicas: 2
  maxReplicas: 32
  image: ""
  args: []
  env: []
  labels: {}
  nodeSelector: {}
  tolerations: []
  resources:
    requests: {cpu: "8", memory: 6Gi}
    limits: {memory: 6Gi}

# Scales workers and gate machines. It needs KEDA, with the cluster's ca.pem under /custom/ca in KEDA's operator.
autoscaling:
  enabled: false
  pollingSeconds: 15
  # The idle time before a deployment is scaled to zero.
  cooldownSeconds: 300
