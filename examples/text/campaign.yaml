name: chats
space: support
generator: writer
settings: {model: default} # a hosted API needs a model's name, here and for the judge
samples: 40
rounds: 2
quota_by: task # the class that fit.py learns
gates:
  - judge: {model: default, least: 3}
  - duplicates
price: # use your provider's prices
  currency: USD
  per_million: {input_tokens: 0.15, output_tokens: 0.60}
