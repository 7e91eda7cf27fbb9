name: sums
space: sums
generator: sums
policy: reward # generate the problems on which rollouts disagree
seed: 0

samples: 6400 # over all rounds
rounds: 16
unit_size: 400 # problems are tiny, so a worker takes many at once
