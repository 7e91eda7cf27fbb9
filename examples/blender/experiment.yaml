# The control of an experiment on render quality: it trains on rough images. Drafts stand in for the camera's images.
#
#     hone experiment create experiment.yaml --set all:fidelity=draft

name: rays
space: sorting
policy: sorting-first-look
generator: belt
settings: {fidelity: rough}
settings_for:
  - {split: evaluation, settings: {fidelity: draft}}

samples: 120
evaluation: {target: 200}
learn_from:
  - model_line: rays # each arm then learns from the model line of its own name, as train.py expects

price: {gpu_hour: 3.60, currency: USD} # a tenth of a cent per second
unit_size: 20
