# What the generator may vary. Keep ranges that suit your photographs. If you know none, give generous ones.
name: parts
factors:
  - {name: part, levels: [nut, washer, bolt]} # the class
  - {name: radius, range: [2, 8]}             # in pixels
  - {name: shift, range: [-5, 5]}             # to the right of the middle, in pixels
  - {name: light, range: [0.1, 0.8]}          # how much brighter than the background the part is
