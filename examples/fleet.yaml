# yaml-language-server: $schema=../api/spec/schemas/fleet.json
#
# Capacity planning: how long do these campaigns take, on this fleet and with other GPUs?
#
#     hone fleet simulate examples/fleet.yaml

pools:
  - {name: h100, count: 100, memory: 80, price: 2.99}     # memory in GB; price per GPU hour
  - {name: l40s, count: 50, memory: 48, price: 0.95}
  # Spot machines are cheaper, but are preempted once in twenty hours. This fleet has none yet.
  - {name: h100-spot, type: h100, count: 0, memory: 80, price: 1.25, preemptions: 0.05}

generators:
  - name: diffusion
    seconds: {h100: 0.74, l40s: 1.63}   # per sample; hone worker list shows the measured throughput
    loading: 90                         # seconds to load the model onto a GPU
    memory: 40
  - {name: renderer, seconds: 0.2}

campaigns:
  - {name: night-driving, generator: diffusion, samples: 1000000, deadline: 2h}
  - {name: warehouse, generator: renderer, samples: 1500000}
  - {name: hotfix, generator: diffusion, samples: 20000, starts: 1h, deadline: 30m, priority: high}

gates: {seconds: 0.2, cores: 512, rejects: 0.02}

what_if:
  - {name: 200 more, more: {h100: 200}}
  - {name: half spot, more: {h100: -50, h100-spot: 50}}
