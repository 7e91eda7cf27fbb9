# The constants of render.py that Hone may vary.
name: solids
factors:
  - {name: sun, range: [0.5, 8]}
  - {name: height, range: [1, 12]}
  - {name: size, range: [0.3, 1.2]}
tasks:
  - {name: detect, metrics: [{name: map50, better: higher}], verdict: {metric: map50, whole_set: true}}
