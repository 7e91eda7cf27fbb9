# What may vary in a rendered digit. The ranges are those of before.py, about twice as wide.

name: handwriting
description: A digit, drawn with a round pen along the centre line of a font's glyph

factors:
  - name: digit # the class
    kind: categorical
    levels: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  - name: font
    levels: [caveat, dancing-script, indie-flower, kalam, permanent-marker, satisfy, shadows-into-light,
             abeezee, abel, alegreya-sans, amiri, arimo, arvo, quicksand]
  - name: slant # horizontal shear; positive leans right
    range: [-0.6, 0.6]
  - name: stroke # width of the pen, in pixels
    range: [1, 5.5]
  - name: width # standard deviation of x over that of y
    edges: [0.05, 0.2, 0.35, 0.5, 0.65, 0.8, 1.1]
  - name: warp # amplitude of a random smooth distortion, in glyph heights
    range: [0, 0.2]
  - name: rotation # degrees
    range: [-30, 30]
    limits: [-180, 180] # advice on the range stays within these

constraints:
  # A very narrow 8 looks like a 1, and a wide 1 like nothing.
  - forbid: {digit: ["0", "2", "3", "4", "5", "6", "7", "8", "9"], width: ["[0.05,0.2)", "[0.2,0.35)"]}
  - forbid: {digit: "1", width: ["[0.5,0.65)", "[0.65,0.8)", "[0.8,1.1)"]}
