# The factors of the detection example that compose a scene, with their ranges and the photographed backgrounds.
# clean_cells.py holds framing and appearance constant. Fixed before any result was seen: do not tune it.
name: detection-clean
factors:
  - {name: background, levels: [photo, erased]}
  - {name: objects, range: [1, 64], scale: log}
  - {name: overlap, range: [0, 0.6]}
  - {name: class_mix, range: [-0.5, 1.5]}
  - {name: outline, levels: [box, ellipse]}
  - {name: feather, range: [0, 0.5]}
