# yaml-language-server: $schema=../api/spec/schemas/policy.json
#
# A policy turns a model's failures into the mixture that the next samples are drawn from. Only the
# name is required; the values here are the defaults. Every share is a fraction of the training
# mixture.
#
#     hone policy put examples/policy.yaml

name: careful
owner: perception-team

# hone finds failing slices and boosts them; uniform always draws from the base, and serves as the
# control.
strategy: hone

# auto also steers by weak classes and by outcomes on unseen samples; slices does not.
failures: auto

# The base is the space's target, smoothed towards uniform so that every level gets samples:
# (1-floor)*target + floor/levels. 1 is uniform.
floor: 0.2

# The minimum number of outcomes for boosting a slice. Sample scores and replay have no minimum.
minimum_rows: 2000

# Evidence decays: the previous model version counts half, and the one before it a quarter. Only the
# newest three versions count.
memory: 0.5
window: 3

# Which conjunctions of levels count as failing slices.
search:
  order: 3              # up to three predicates: light=low & glove=yes & pose=bent
  false_discovery: 0.05 # false discovery rate over all tested slices (Benjamini-Hochberg)
  minimum_support: 12   # the minimum number of rows in a slice
  minimum_z: 2.5        # the minimum z-score of a slice's failures against the rest
  descent: 0.6          # prefer a narrower slice that holds 60 % of the excess failures
  slices: 12            # the maximum number of boosted slices per round

# Limits on the shares of the mixture.
shares:
  boosted: 0.5          # to all slices and the replay, at most; boosted + base <= 1
  cap: 0.15             # to one slice, at most
  base: 0.35            # to the base, at least
  prevalence: 0.7       # 1: optimise the worst slice only; 0: the mean only
  smallest: 0.001       # smaller boosts are dropped
  trust_region: 1       # the maximum KL divergence from the previous mixture, in nats

# A slice that does not improve with more samples is damped: its share is halved at each review,
# until it is quarantined and reported. Otherwise unlearnable samples would use up the budget.
damping:
  samples: 100          # review a slice after this many samples of its own component ...
  rows: 15              # ... and this many new evaluation rows
  progress: 0.08        # its failure rate must fall by this much ...
  errors: 2             # ... and by this many standard errors
  least: 0.05           # the smallest damping factor
  quarantine: 0.25      # at or below this factor, its rows are excluded from slice discovery
  reopen: 5             # ... for this many rounds; then it is tried again
  trickle: 0.02         # the fraction of its share that it keeps in quarantine

# What a slice's value depends on, in addition to its risk, prevalence and failures.
value:
  cost: true            # divide by the attempts per accepted sample
  time: false           # and by the seconds; decisions are then not reproducible across runs

# Probes are evaluation samples of slices that are suspected of failing. The campaign's
# evaluation.probe sets their number per round.
probes:
  slices: 10            # the number of slices that share the probes

# How the mixture moves from the base to the one that the evidence suggests: immediately (evidence),
# over several rounds (linear, competence), or towards the levels whose failure rate is changing
# (learning-progress).
curriculum:
  schedule: evidence
  share: 0              # the fraction of the non-boosted share for levels that fail more often
  rounds: 6             # the duration of linear and competence

# Manual overrides, which apply regardless of the evidence. A pinned slice gets its own component
# with exactly its share. A banned slice and its sub-slices are never boosted. Both end after the
# day in expires, if it is set. `hone policy pin` and `hone policy ban` edit these lines, and keep
# the rest of the document.
#
# pins:
#   - {slice: {light: low}, share: 0.1, author: ann, reason: the night shift begins, expires: 2030-12-31}
# bans:
#   - {slice: {background: metal}, reason: the renderer is broken there}
