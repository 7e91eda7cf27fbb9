name: parts
space: parts
generator: parts
seed: 1
samples: 240   # for each model
quota_by: part # each class keeps its share
