# sites.yaml, narrowed once by a model to cover all sites, before any result was seen. Do not revise it.
name: sites-by-eye
factors:
  - {name: digit, levels: [c0, c1, c2, c3, c4, c5, c6, c7, c8, c9]}
  - {name: rotation, range: [-10, 10]}
  - {name: slant, range: [-0.25, 0.35]}
  - {name: height, range: [0.65, 1.02]}
  - {name: aspect, range: [0.8, 1.6], scale: log}
  - {name: dx, range: [-0.06, 0.06]}
  - {name: dy, range: [-0.06, 0.06]}
  - {name: weight, range: [-0.3, 2]}
  - {name: wobble, range: [0, 3]}
  - {name: polarity, range: [-1, 1]}
  - {name: dark, range: [0, 0.45]}
  - {name: light, range: [0.5, 1]}
  - {name: colour, range: [0, 0.4]}
  - {name: clutter, range: [0, 0.2]}
  - {name: blur, range: [0.2, 1.2], scale: log}
  - {name: resolution, range: [8, 40], scale: log}
  - {name: noise, range: [0.002, 0.04], scale: log}
