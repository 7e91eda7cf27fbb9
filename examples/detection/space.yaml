# What may vary in a composed image. The ranges are generous and every level is equally likely: the space knows
# nothing about the folder. Sizes and colours are relative to the labelled images that the objects are cut from.

name: detection
description: Objects cut from a few labelled images, and pasted onto a background

factors:
  - name: background # a labelled image with its objects, the same with them erased, its mean colour, or random colours
    levels: [photo, erased, plain, clutter]
  - name: objects # how many are pasted, if there is room
    edges: [1, 2, 4, 8, 16, 32, 64]
    scale: log
  - name: zoom # of the objects and the background
    edges: [0.4, 0.6, 0.85, 1.2, 1.7, 2.5]
    scale: log
  - name: aspect # an object's width over its height is multiplied by up to this, or divided
    edges: [1, 1.2, 1.5, 2]
    limits: [1, null] # advice on the range stays within these; null is an open end
  - name: overlap # the largest share of an object that another may cover
    edges: [0, 0.1, 0.3, 0.6]
    limits: [0, 1]
  - name: class_mix # classes are drawn by their frequency to this power: 0 is balanced, 1 is as labelled
    edges: [-0.5, 0.15, 0.8, 1.5]
  - name: orientation # as labelled, also mirrored, or also turned by right angles
    levels: [upright, mirrored, turned]
  - name: outline # of a pasted object
    levels: [box, ellipse]
  - name: feather # the share of an object's radius that fades into the background
    edges: [0, 0.1, 0.25, 0.5]
    limits: [0, 1]
  - name: blur # standard deviation, in pixels
    edges: [0, 0.3, 0.9, 2]
  - name: brightness
    edges: [0.6, 0.85, 1.15, 1.5]
  - name: contrast
    edges: [0.5, 0.8, 1.25, 2]
    scale: log
  - name: saturation
    edges: [0.3, 0.75, 1.3, 2]

tasks:
  - name: detect
    metrics: [{name: map50, better: higher}] # mAP@0.5
    verdict: {metric: map50, whole_set: true}
