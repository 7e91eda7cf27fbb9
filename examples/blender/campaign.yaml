# The samples to render.

name: picks
space: sorting
policy: sorting-first-look
generator: belt
settings: {fidelity: draft} # or final: 384 pixels, 64 rays for each, denoised

samples: 240 # training samples over both rounds
first_samples: 80 # the second round targets the model's failures, and generates the rest
rounds: 2
evaluation: {target: 200} # extra samples per round, from the target; never trained on

unit_size: 20
