# The space of the images that generator.py draws: a small machine part, seen by a greyscale camera
# of 12 x 12 pixels. Each target is a level's share in deployment.
#
#     hone space put examples/python/space.yaml

name: parts
description: A machine part, seen by a 12 x 12 gray camera
owner: vision

factors:
  - name: part # the class label
    kind: categorical
    levels: {nut: 0.4, washer: 0.35, bolt: 0.25}

  - name: light
    kind: ordinal
    levels: {low: 0.20, dusk: 0.25, day: 0.55}

  - name: background
    kind: categorical
    levels: {plain: 0.75, metal: 0.25}

  - name: distance # in decimetres; the value is drawn inside its bin and recorded
    kind: numeric
    edges: [0.9, 1.1, 1.3]
    target: [0.6, 0.4]
    limits: [0.5, null] # advice on the range stays within these; null is an open end

  - name: hand # one image in six shows a hand
    kind: categorical
    levels: {none: 0.84, holding: 0.16}

  - name: hand_side # only if there is a hand
    kind: categorical
    when: {hand: holding}
    levels: {left: 0.5, right: 0.5}

constraints:
  # In low light a lamp stands on the left, so no hand comes from there.
  - forbid: {light: low, hand_side: left}
