name: solids
space: solids
generator: blender
seed: 1
samples: 200 # for each model
