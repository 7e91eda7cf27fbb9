# The keys of config.yaml that Hone may vary.
name: digits
factors:
  - {name: noise, range: [0, 40]}
  - {name: blur, range: [0, 4]}
  - {name: border, kind: integer, range: [1, 5]} # thickens the strokes
  - {name: angle, range: [0, 40]}                # the largest rotation, in degrees
  - {name: pad_x, kind: integer, range: [0, 24]}
  - {name: pad_y, kind: integer, range: [0, 24]}
