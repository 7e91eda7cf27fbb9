# The handwriting example, for a user who does not know how the real digits were scanned and framed.
# Fixed before any result was seen: do not tune it.
name: handwriting
factors:
  - {name: digit, kind: categorical, levels: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]}
  - name: font
    levels: [caveat, dancing-script, indie-flower, kalam, permanent-marker, satisfy, shadows-into-light,
             abeezee, abel, alegreya-sans, amiri, arimo, arvo, quicksand]
  - {name: slant, range: [-0.9, 0.9]}
  - {name: stroke, range: [0.7, 6]}
  - {name: stretch, range: [0.5, 2], scale: log} # of the glyph's own width
  - {name: warp, range: [0, 0.2]}
  - {name: rotation, range: [-40, 40]}
  - {name: size, range: [0.5, 1.4]} # at 1.4, the digit fills the image
  - {name: dx, range: [-4, 4]} # pixels
  - {name: dy, range: [-4, 4]}
  - {name: blur, range: [0, 1.5]}
  - {name: ink, range: [0.5, 1]} # brightness
  - {name: paper, range: [0, 0.3]}
  - {name: noise, range: [0.002, 0.2], scale: log}
