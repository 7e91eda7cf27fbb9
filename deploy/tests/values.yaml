# Values that differ from the defaults in every part of the chart.
image: registry.example/hone:1
imagePullSecrets: [registry]
clusterDomain: corp.example
lake: {claim: lake}
servers:
  hosts: [hone.example]
  clientNamespaces: [keda, monitoring]
  args: [--verbose]
  nodeSelector: {kubernetes.io/os: linux}
workers:
  labels: {team: vision}
  env:
    - {name: HOME, value: /data}
pools:
  l4: {price: 0.75, preemptions: 0.05, maxReplicas: 3}
  cpu:
    gpus: 0
    image: registry.example/parts:1
    samplesPerWorker: 2000000
    # The comma, the quotes and the dollar signs must reach the shell unchanged.
    generators:
      parts: test "$(echo $$,)" != '$,' && exec python "$EXAMPLES/generator.py"
gates:
  enabled: true
  slots: 1
  replicas: 1
  programs:
    sharp: python "$EXAMPLES/gate.py"
autoscaling: {enabled: true}
