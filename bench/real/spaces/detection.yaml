# The factors of the detection example, for a user who does not know how other images differ from the labelled ones.
# Fixed before any result was seen: do not tune it.
name: detection
factors:
  - {name: background, levels: [photo, erased, plain, clutter]}
  - {name: objects, range: [1, 64], scale: log}
  - {name: zoom, range: [0.2, 3], scale: log}
  - {name: aspect, range: [1, 3]}
  - {name: overlap, range: [0, 0.9]}
  - {name: class_mix, range: [-1, 2]}
  - {name: orientation, levels: [upright, mirrored, turned]}
  - {name: outline, levels: [box, ellipse]}
  - {name: feather, range: [0, 0.8]}
  - {name: blur, range: [0, 4]}
  - {name: brightness, range: [0.25, 2], scale: log}
  - {name: contrast, range: [0.25, 2.5], scale: log}
  - {name: saturation, range: [0, 3]}
