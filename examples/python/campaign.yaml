# The samples to generate, and the model to learn from. Submit the space and the policy first:
#
#     hone campaign create examples/python/campaign.yaml

name: parts-first
owner: vision

space: parts
policy: parts-careful
generator: parts        # hone work --generator-cmd parts="python3 examples/python/generator.py"
seed: 20260101

samples: 900            # training samples over all rounds
rounds: 3
# price: {gpu_hour: 2.50, currency: EUR} # adds costs to forecasts, previews and reports
evaluation: {target: 100} # extra samples per round, from the target; most evidence comes from testing training samples

learn_from: # each campaign learns from its own versions, even if several train one line
  - model_line: parts-classifier

gates: [format, blank] # built-in checks of every sample; gate.py shows how to write your own
unit_size: 50
