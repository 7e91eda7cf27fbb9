# Generous ranges for trdg's options. printed_digits.py adds the factor font, with all of trdg's Latin fonts.
# Fixed before any photograph or result was seen: do not tune it.
name: trdg-wide
factors:
  - {name: digit, kind: categorical, levels: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]}
  - {name: skew, range: [-30, 30]} # degrees
  - {name: blur, range: [0, 3]}
  - {name: background, levels: [noise, white, quasicrystal, image]}
  - {name: distortion, levels: [none, sine, cosine, random]}
  - {name: margin_x, range: [0, 12]} # pixels
  - {name: margin_y, range: [0, 10]}
  - {name: fit, levels: [loose, tight]} # tight crops to the glyph before the margins are added
  - {name: ink, range: [0, 255]} # grey level
  - {name: ink_spread, range: [0, 128]} # trdg draws each channel within this distance of the grey level
  - {name: stroke, range: [0, 3]} # the width of an outline in the ink's colours
