# The generator of the handwriting example, with ranges that are about right.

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
    edges: [-0.6, -0.35, -0.1, 0.1, 0.35, 0.6, 0.9]
  - name: stroke # width of the pen, in pixels
    edges: [1, 1.75, 2.5, 3.25, 4, 5.5]
  - name: width # standard deviation of x over that of y
    edges: [0.05, 0.2, 0.35, 0.5, 0.65, 0.8, 1.1]
  - name: warp # amplitude of a random smooth distortion, in glyph heights
    edges: [0, 0.04, 0.08, 0.12, 0.16]
  - name: rotation # degrees
    edges: [-25, -8, 8, 25]

constraints:
  # A very narrow 8 looks like a 1, and a wide 1 like nothing.
  - forbid: {digit: ["0", "2", "3", "4", "5", "6", "7", "8", "9"], width: ["[0.05,0.2)", "[0.2,0.35)"]}
  - forbid: {digit: "1", width: ["[0.5,0.65)", "[0.65,0.8)", "[0.8,1.1)"]}
