# yaml-language-server: $schema=../spec/schemas/policy.json
#
# A policy: how the evidence of what a model gets wrong becomes the mixture that
# the next samples are drawn from. Everything but the name may be left out; the
# values here are the defaults. Every share is a fraction of the training mixture.
#
#     hone policy put examples/policy.yaml

name: careful
owner: perception-team

# hone looks for failing slices and boosts them; uniform keeps to the base for
# ever and is the control to compare with.
strategy: hone

# The base leans this far from the space's target towards uniform, so that no
# level is ever starved: (1-floor)*target + floor/levels. 1 is uniform.
floor: 0.2

# Below so many outcomes no slice is boosted. Sample scores and replay do not need them.
minimum_rows: 2000

# Evidence of the model version before last counts half, of the one before that
# a quarter; older than three versions it does not count.
memory: 0.5
window: 3

# Which conjunctions of levels count as failing slices.
search:
  order: 3              # up to three predicates: light=low & glove=yes & pose=bent
  false_discovery: 0.05 # the rate held over all slices tested (Benjamini-Hochberg)
  minimum_support: 12   # the fewest rows that a slice is judged on
  minimum_z: 2.5        # failures at least so many standard scores above the rest
  descent: 0.6          # prefer a narrower slice that holds 60 % of the excess failures
  slices: 12            # the most slices that one round boosts

# How much of the mixture goes where.
shares:
  boosted: 0.5          # to all slices and the replay, at most; boosted + base <= 1
  cap: 0.15             # to one slice, at most
  base: 0.35            # to the base, at least
  prevalence: 0.7       # 1: care for the worst slice alone; 0: for the mean alone
  smallest: 0.001       # a slice that would get less gets nothing
  trust_region: 1       # one round's mixture stays within so many nats of the last

# A slice that does not get better however much is made for it is damped: its
# share is halved each time it is judged, until it is quarantined and reported
# to a person. Without this, samples that nobody can learn from eat the budget.
damping:
  samples: 100          # judged after so many samples of its own component ...
  rows: 15              # ... and so many fresh evaluation rows
  progress: 0.08        # its failure rate must fall by so much ...
  errors: 2             # ... and by so many standard errors
  least: 0.05           # the smallest damping factor
  quarantine: 0.25      # at or below this factor its rows leave the search
  reopen: 5             # ... for so many rounds; then it gets another chance
  trickle: 0.02         # and until then so much of the share that it would have

# What counts in what a slice is worth, beside its risk, prevalence and failures.
value:
  cost: true            # divide by what an accepted sample of it costs, in attempts
  time: false           # and in seconds: then a run again does not decide the same

# Evaluation samples of slices that are suspected of failing; how many a round
# makes is the campaign's evaluation.probe.
probes:
  slices: 10            # so many slices share them

# How the mixture goes from the base to what the evidence asks for: at once
# (evidence), over some rounds (linear, competence), or towards the levels whose
# failure rate moves (learning-progress).
curriculum:
  schedule: evidence
  share: 0              # of what is not slices, to levels that fail more often
  rounds: 6             # that linear and competence take

# What a person has decided about slices, whatever the evidence says. A pinned
# slice has exactly its share, as a component of its own; a banned one is never
# boosted, nor is anything inside it. Both end after the day named, if one is.
# `hone policy pin` and `hone policy ban` write these lines, and keep the others.
#
# pins:
#   - {slice: {light: low}, share: 0.1, author: ann, reason: the night shift begins, expires: 2030-12-31}
# bans:
#   - {slice: {background: metal}, reason: the renderer is broken there}
