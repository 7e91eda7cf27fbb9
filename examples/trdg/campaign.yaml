name: digits
space: digits
generator: trdg
seed: 1
samples: 1000 # for each model
