name: chats
space: support
generator: writer
settings: {model: default} # a hosted API needs a model's name, here and for the judge
make: [{count: 12}] # to follow a model's failures instead, give samples and rounds, and write train.py
gates:
  - judge: {model: default, least: 3}
  - duplicates
price: # use your provider's prices
  currency: USD
  per_million: {input_tokens: 0.15, output_tokens: 0.60}
