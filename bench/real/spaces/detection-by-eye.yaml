# detection.yaml, narrowed once by a model that saw 10 pool images beside 15 samples. Do not revise it.
name: detection-by-eye
factors:
  - {name: background, levels: [photo, erased]}
  - {name: objects, range: [8, 32], scale: log}
  - {name: zoom, range: [0.8, 1.25], scale: log}
  - {name: aspect, range: [1, 1.3]}
  - {name: overlap, range: [0.1, 0.4]}
  - {name: class_mix, range: [0.4, 1.1]}
  - {name: orientation, levels: [upright, mirrored, turned]}
  - {name: outline, levels: [ellipse]}
  - {name: feather, range: [0.05, 0.25]}
  - {name: blur, range: [0, 0.6]}
  - {name: brightness, range: [0.9, 1.1], scale: log}
  - {name: contrast, range: [0.8, 1.25], scale: log}
  - {name: saturation, range: [0.8, 1.3]}
