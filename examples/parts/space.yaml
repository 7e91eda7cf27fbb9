# yaml-language-server: $schema=../../api/spec/schemas/space.json
#
# Images of machine parts on a bench, possibly held by a hand. This example uses every feature of a
# space. Target shares describe deployment; a factor without shares has equally likely levels.
#
#   hone space check examples/parts/space.yaml      # how large it is, and ten scenarios
#   hone space put examples/parts/space.yaml

name: parts
description: A machine part on a bench, seen by a colour camera
owner: vision
# approve: required   # changes by hone space retarget need a user's approval

factors:
  # A scene takes a minute to load and an image a second to render, so 50 consecutive samples share
  # a scene. (A constraint on a sticky factor, like the one below, moves a few of them to another
  # scene.)
  - name: scene
    levels: {bench: 0.5, conveyor: 0.3, tray: 0.2}
    sticky: 50

  - name: part
    levels: {bolt: 0.3, washer: 0.25, bracket: 0.25, gear: 0.15, spring: 0.05}

  # Ordered levels. Their shares depend on the scene: the conveyor runs at night, and the trays are
  # by the window. So the factors are not independent.
  - name: light
    kind: ordinal
    levels: [low, day, glare]
    given:
      scene:
        bench: {low: 0.1, day: 0.7, glare: 0.2}
        conveyor: {low: 0.4, day: 0.5, glare: 0.1}
        tray: {day: 0.4, glare: 0.6}

  # A numeric factor, in metres, with named bins. The value is drawn inside its bin and recorded. On
  # a log scale it is log-uniform: half of the near values are below 0.32 m. Advice on its range stays
  # within its limits; null leaves an end open.
  - name: distance
    kind: numeric
    scale: log
    limits: [0.05, null]
    levels:
      - {name: near, low: 0.1, high: 1, target: 0.5}
      - {name: middle, low: 1, high: 3, target: 0.4}
      - {name: far, low: 3, high: 10, target: 0.1}

  # The short form lists only edges, and bins are named after them: "[-45,45)". A circular scale
  # wraps around, so an observed 350 counts as -10. For uniform values, `range: [-45, 315]` replaces
  # edges and target. `tilt: false` would keep sample scores from steering the factor.
  - name: heading
    edges: [-45, 45, 135, 225, 315]
    target: [0.4, 0.2, 0.2, 0.2]
    scale: circular

  - name: glove
    levels: {bare: 0.1, gloved: 0.2, "no hand": 0.7}

  # A conditional factor: there is a colour only if there is a glove. Otherwise the factor is
  # absent, which differs from unknown.
  - name: glove_colour
    levels: {blue: 0.7, black: 0.2, orange: 0.1}
    when: {glove: gloved}

  # The production line still has the old camera, and its outcomes count, but samples are generated
  # only for the new one.
  - name: camera
    levels: {old: 0.4, new: 0.6}
    pin: new

# If more than two factors depend on each other, describe them as a mixture of classes, within each
# of which they are independent, or as a table of combinations. Such factors have no shares of their
# own.
#
#   target:
#     mixture:
#       - {share: 0.8, levels: {part: {bolt: 1}, glove: [0.1, 0.1, 0.8]}}
#       - {share: 0.2, levels: {part: {gear: 0.7, spring: 0.3}, glove: {gloved: 1}}}
#
#   target:
#     joint:
#       factors: [part, glove]
#       rows:
#         - [bolt, no hand, 0.8]
#         - [gear, gloved, 0.2]

constraints:
  # This combination never occurs.
  - forbid: {scene: conveyor, glove: bare} # bare hands do not reach into the conveyor
  # If the condition holds, one of these levels is required.
  - when: {part: spring}
    require: {distance: [near, middle]} # a spring is not recognisable from far away

risks:
  # A failure in this slice counts twice.
  - slice: {part: bolt, light: low}
    weight: 2
    reason: a bolt that is missed stops the line

protected:
  # Every training mixture has at least this share of the slice, regardless of the evidence.
  - slice: {glove: bare}
    share: 0.15
    reason: a bare hand must be seen before the press closes

failure_limits:
  # Hone raises an alert if a model fails more often than this on real examples. Without a slice, all examples count.
  # A slice may also name a true class, as in {label: defect}.
  - slice: {glove: bare}
    at_most: 0.02
    reason: the safety case assumes it

derived:
  # Labels that are computed from the factors: the first matching rule gives the level. They are not
  # factors, so they are never drawn, but every sample has them.
  - name: visible
    rules:
      - when: {light: low, glove_colour: black}
        level: barely
      - when: {light: [low, glare]}
        level: partly
    otherwise: clearly

tasks:
  # The models' tasks, and their metrics in addition to correct and loss. A value beyond fail makes
  # the outcome a failure; a metric without fail is only reported.
  - name: segment
    description: Outline the part
    metrics:
      - {name: iou, better: higher, fail: 0.5}
      - {name: boundary_error, unit: px, better: lower}
  - name: pose
    description: Place the part's keypoints
    metrics:
      - {name: keypoint_error, unit: mm, better: lower, fail: 5}
