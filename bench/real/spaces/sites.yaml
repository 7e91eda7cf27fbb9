# Digits of any site. Fixed before any result was seen: do not tune it.
name: sites
factors:
  - {name: digit, levels: [c0, c1, c2, c3, c4, c5, c6, c7, c8, c9]}
  - {name: rotation, range: [-25, 25]}
  - {name: slant, range: [-0.5, 0.5]}
  - {name: height, range: [0.45, 1.1]}
  - {name: aspect, range: [0.6, 2], scale: log}
  - {name: dx, range: [-0.15, 0.15]}
  - {name: dy, range: [-0.15, 0.15]}
  - {name: weight, range: [-1, 3]}
  - {name: wobble, range: [0, 4]}
  - {name: polarity, range: [-1, 1]}
  - {name: dark, range: [0, 0.45]}
  - {name: light, range: [0.5, 1]}
  - {name: colour, range: [0, 0.6]}
  - {name: clutter, range: [0, 0.4]}
  - {name: blur, range: [0.2, 2.5], scale: log}
  - {name: resolution, range: [7, 40], scale: log}
  - {name: noise, range: [0.002, 0.12], scale: log}
