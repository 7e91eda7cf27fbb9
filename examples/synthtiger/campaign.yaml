name: digits
space: digits
generator: synthtiger
seed: 1
samples: 1000 # for each model
