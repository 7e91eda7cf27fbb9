name: signs
space: signs
generator: painter
settings: {checkpoint: tiny/model, guidance_scale: 2}
make: [{count: 160}] # to follow a model's failures instead, give samples and rounds, and write train.py
gates:
  - format
  - privacy: {protected: records, holdout: holdout}
  - duplicates
false_rejections: 0.01 # the share of unseen images that privacy may reject; the holdout needs at least 99
