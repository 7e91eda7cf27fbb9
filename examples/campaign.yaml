# yaml-language-server: $schema=../api/spec/schemas/campaign.json
#
# A campaign requests samples: it names a space, a policy, and the model to learn from. Submit the
# space and the policy first:
#
#     hone space put examples/shapes/space.yaml
#     hone policy put examples/policy.yaml
#     hone campaign create examples/campaign.yaml

name: shapes-first
owner: perception-team

space: shapes           # pinned to its latest version when the campaign is created
# follow_target: true   # adopt the space's latest target after hone space retarget
# follow_deployment: true   # adopt every new version of the space, and follow the recent observations
# keep_rounds: 90           # a dataset version has the last 90 rounds; older samples expire
# retired_samples: drop     # later dataset versions omit the samples of retired levels
# weights: present          # weight the whole dataset towards the newest round's target
policy: careful
generator: shapes       # workers announce their generators
# settings: {fidelity: draft}   # generator settings; omitted ones have their defaults
# settings_for: [{split: evaluation, settings: {fidelity: final}}]   # other settings for a split or a slice
# hold: {light: low}            # factors that do not vary in the training samples

# All randomness derives from the seed and the sample's name, so the same document generates the
# same samples. The default seed is derived from the campaign's name by SHA-256.
seed: 20260101
# reuse: spring                 # on a fleet, a project's campaigns with the same label share samples

# Training samples, spread evenly over the rounds. Each round is decided from the failures of the
# model that was trained on the earlier rounds. first_samples sets the size of the first round, and
# later rounds grow: 300, 380, 481 ... 4,019. The model's weaknesses are then known before many
# samples are generated.
samples: 18000
rounds: 12
# first_samples: 300
# samples_per_round: 1500   # in place of samples and rounds: the campaign has no last round

# Additional rounds that come first, to find good ranges. Later dataset versions omit their samples.
# search: {samples: 4000, rounds: 8}

# The price of one hour of generation in one slot. With a price, forecasts, previews, simulations
# and reports include costs, and money can limit the campaign in addition to samples, or instead of
# it.
# price: {gpu_hour: 2.50, currency: EUR}
# money: 500

# A campaign without a feedback loop has a list of requests instead of a policy (`hone make` writes
# one). A request fixes any number of levels; the other factors are drawn from the target. Such a
# campaign has one round, and learns from no model.
# make:
#   - where: {background: metal, light: low}
#     count: 5000

# Evaluation samples that each round generates in addition to its training samples. They are
# published separately (dataset shapes-first.eval@ROUND) and never trained on.
evaluation:
  target: 1500          # from the target: an unbiased estimate for deployment
  mixture: 1500         # from the round's training mixture: precise in the boosted slices
  # probe: 200          # from slices that are suspected of failing, to confirm them
  pinned:               # from slices that you want reported in every round
    - slice: {background: metal, light: low}
      count: 100

# The campaign learns from the outcomes of this model line's sealed versions, on its own evaluation
# sets. Outcomes of other lines are stored, but have no effect on it. Several campaigns may train
# the same line: a version belongs to the campaign on whose samples it was evaluated (NAME.eval), or
# else to the one that it is named after (shapes-first.3). Any other version counts for all of them.
learn_from:
  - model_line: shapes-classifier
    # eval_set: warehouse   # only outcomes on this eval set, any version of it
    # task: classify        # only outcomes of this task
    # metric: margin        # the task's metric, or loss, that defines a failure; default: correct
    # importance: 1         # relative to the other entries

# Checks that every sample must pass. A rejected sample is generated again, with the same scenario
# and a new seed. format requires image.png and label.json, and blank an image with more than one
# colour; `hone gate list` shows all gates. If the first 64 samples are all rejected, the campaign
# pauses and reports why. Every campaign also has the gate media, which rejects broken and blank files,
# and identical samples.
gates: [format, blank]
# A gate may have parameters, such as a dataset of valid samples that calibrates its thresholds. The
# calibrated gates together reject at most the share false_rejections of the valid samples in any stratum.
# gates: [format, {artifacts: {reference: real-train, by: [light]}}]
# false_rejections: 0.001
# A gate's score can tilt the rounds, also without learn_from: GATE.SCORE, -GATE.SCORE, or likeness, which
# needs {likeness: {reference: real-train}} among the gates.
# tilt_by: likeness
max_attempts: 3         # rejections after which a sample is abandoned and reported

# The most samples per unit of work, 1 to 512. Without the key: 50, or more if a command starts slowly.
unit_size: 50

# Stratify every training component by this factor, so that the count for each level (here, each
# class) is exact.
quota_by: shape

# Stopping conditions: the first one that holds ends the campaign early. They are checked before
# each round is decided.
# until:
#   - failure: {slice: {background: metal, light: low}, at_most: 0.1, confidence: 0.95}
#   - gain: {samples: 1000, below: 0.001}   # or {money: 100, below: 0.001}, or gpu_hours
#   - plateau: {versions: 3}
#   - spend: {gpu_hours: 200}               # or {money: 500}
#   - date: 2030-12-31                      # the last day, in UTC

# The scheduling priority (low, normal or high), and the deadline for all samples: a date and time
# with its zone, or a duration from the campaign's creation. Both can be changed while the campaign
# runs.
# priority: high
# deadline: 3d            # or 2030-12-31T18:00Z

# sealed: a round is decided when the one before it is complete and the model
# version trained on it has been sealed, which makes the campaign reproducible.
# published: it waits for no model, as when only tilt_by steers and one model is trained at the end.
advance: sealed
# auto: a round opens as soon as it is decided. propose: it waits until a user reviews it (hone
# round preview) and approves it, with or without amendments.
decide: auto
