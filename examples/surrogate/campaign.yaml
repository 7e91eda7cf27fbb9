name: flames
space: flame
generator: flame
policy: tail
seed: 0

samples: 2000 # over all rounds
rounds: 5

# The errors on the campaign's own samples steer it. Those on the test set only measure it.
learn_from:
  - model_line: flames
    eval_set: flames
