# yaml-language-server: $schema=../spec/schemas/campaign.json
#
# A campaign: what to make, from which space, under which policy, learning from
# which model. Put the space and the policy first:
#
#     hone space put examples/shapes/space.yaml
#     hone policy put examples/policy.yaml
#     hone campaign create examples/campaign.yaml

name: shapes-first
owner: perception-team

space: shapes           # by name; the version is that of the day it is created
# follow_target: true   # go by the space's latest target, as hone space retarget moves it
policy: careful
generator: shapes       # workers say which generators they have
# settings: {fidelity: draft}   # of a generator that has any; what is left out has its default

# Everything random follows from the seed and a sample's name, so the same
# document makes the same samples. Left out, the seed is derived from the
# campaign's name by SHA-256.
seed: 20260101

# Training samples over all rounds, spread evenly. Each round is decided from
# what the model trained on the rounds before it got wrong. With first_samples the
# first one makes so many, and each further one more than the one before: 300,
# 380, 481 ... 4,019. The model then tells what it lacks before much is made.
samples: 18000
rounds: 12
# first_samples: 300

# What generating costs: an hour of a generator's work, in every slot. Forecasts,
# previews, simulations and reports then speak of money, too; and money may bound the
# campaign, beside samples or, where these are left out, in their place.
# price: {gpu_hour: 2.50, currency: EUR}
# money: 500

# A campaign without a loop has, in place of a policy, a list of what to make
# (that is what `hone make` writes): any number of levels each, the rest drawn
# as deployment is. It has one round, and learns from nothing.
# make:
#   - where: {background: metal, light: low}
#     count: 5000

# What each round makes for evaluation beside its training samples. It is kept
# apart (dataset shapes-first.eval@ROUND) and never trained on.
evaluation:
  target: 1500          # drawn as deployment is: the honest mean
  mixture: 1500         # drawn as the round trains: sharp where it matters now
  # probe: 200          # drawn where the model is suspected of failing, to confirm it
  pinned:               # drawn from a slice that you want reported every round
    - slice: {background: metal, light: low}
      count: 100

# Outcomes that move the campaign: those of this model line's sealed versions,
# on its own evaluation sets. What other lines post is kept, and moves nothing.
# Other campaigns may train the same line: a version is that campaign's on whose
# samples it was evaluated (NAME.eval), or else that after which it is called
# (shapes-first.3); one that tells neither counts for all of them.
learn_from:
  - model_line: shapes-classifier
    # eval_set: warehouse   # only outcomes on this eval set, any version of it
    # task: classify        # only outcomes of this task
    # metric: margin        # judged by this metric of the task, or by loss; else by correct
    # importance: 1         # against the other entries, where there are several

# Checks that every sample passes before it counts. A sample that is sent back
# is made again: the same scenario with a fresh seed. format wants an image.png and
# a label.json, blank a picture of more than one colour; `hone gate list` has all.
# Where the first 64 samples are all sent back the campaign pauses and says why.
gates: [format, blank]
# A gate may have parameters, such as a dataset of valid samples that calibrates its thresholds. The
# calibrated gates together reject at most the share false_rejections of the valid samples in any stratum.
# gates: [format, {artifacts: {reference: real-train, by: [light]}}]
# false_rejections: 0.001
max_attempts: 3         # rejections after which a sample is abandoned, and said so

# How many samples a worker makes in one go, 1 to 512.
unit_size: 50

# Split every training component by this factor's levels, so that the counts per
# level end exact too. Each class of the shapes gets its exact part.
quota_by: shape

# Conditions, the first of which that holds ends the campaign before it has all its
# samples. They are looked at whenever a round would be decided.
# until:
#   - failure: {slice: {background: metal, light: low}, at_most: 0.1, confidence: 0.95}
#   - gain: {samples: 1000, below: 0.001}   # or {money: 100, below: 0.001}, or gpu_hours
#   - plateau: {versions: 3}
#   - spend: {gpu_hours: 200}               # or {money: 500}
#   - date: 2030-12-31                      # the last day, in UTC

# Whom workers serve first, low, normal or high; and when all samples have to be there: a
# date and time with its zone, or the time from the campaign's creation. Both can be
# changed while it runs.
# priority: high
# deadline: 3d            # or 2030-12-31T18:00Z

# sealed: a round is decided when the one before it is complete and the model
# version trained on it has been sealed, which makes the campaign reproducible.
advance: sealed
# auto: a round opens as soon as it is decided. propose: it waits until somebody
# has looked at it (hone round preview) and approves it, amended or as it is.
decide: auto
