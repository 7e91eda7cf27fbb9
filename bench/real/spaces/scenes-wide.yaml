# All that the generator of scenes can sensibly do, for any task.
# Fixed before any result was seen: do not tune it.
name: scenes
factors:
  - {name: objects, kind: integer, range: [1, 6]}
  - {name: distractors, kind: integer, range: [0, 4]}
  - {name: size, range: [10, 190], scale: log}
  - {name: rotation, range: [0, 180]}
  - {name: perspective, range: [0, 0.25]}
  - {name: light, range: [0.2, 1.4]}
  - {name: fade, range: [0, 0.7]}
  - {name: blur, range: [0.2, 2.5], scale: log}
tasks:
  - {name: detect, metrics: [{name: map50, better: higher}], verdict: {metric: map50, whole_set: true}}
