# The options of trdg that Hone may vary.
name: digits
factors:
  - {name: blur, kind: integer, range: [0, 4]}
  - {name: skew, kind: integer, range: [0, 30]} # the largest angle, in degrees
  - {name: stroke, kind: integer, range: [0, 4]}
  - {name: margin_x, kind: integer, range: [0, 12]}
  - {name: margin_y, kind: integer, range: [0, 10]}
  - {name: background, levels: ["0", "1"]} # noise, or white
  - {name: fit, levels: ["no", "yes"]}     # crop to the glyph before the margins are added
