# trdg-wide.yaml, narrowed once by a model that saw 100 pool photographs beside 60 samples. Do not revise it.
name: trdg-by-eye
factors:
  - {name: digit, kind: categorical, levels: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]}
  - {name: skew, range: [-10, 10]}
  - {name: blur, range: [0, 1.3]}
  - {name: background, levels: [noise, image]}
  - {name: distortion, levels: [none]}
  - {name: margin_x, range: [1, 7]}
  - {name: margin_y, range: [0, 5]}
  - {name: fit, levels: [tight]}
  - {name: ink, range: [0, 255]}
  - {name: ink_spread, range: [0, 100]}
  - {name: stroke, range: [0, 1.5]}
