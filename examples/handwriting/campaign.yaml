name: digits
space: handwriting
generator: digits
seed: 0

samples: 1200 # over all rounds
rounds: 4 # as ROUNDS in train.py
quota_by: digit # the class: each digit keeps its share, and gets a tilt of its own
