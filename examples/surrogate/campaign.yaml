name: flames
space: flame
generator: flame
policy: tail
seed: 0

samples: 2000 # over all rounds
rounds: 5
