# handwriting.yaml, narrowed once by a model that saw 80 training images beside 64 samples. Do not revise it.
name: handwriting-by-eye
factors:
  - {name: digit, kind: categorical, levels: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]}
  - name: font
    levels: [caveat, dancing-script, indie-flower, kalam, permanent-marker, satisfy, shadows-into-light,
             abeezee, abel, alegreya-sans, amiri, arimo, arvo, quicksand]
  - {name: slant, range: [-0.3, 0.6]}
  - {name: stroke, range: [1.5, 3.8]}
  - {name: stretch, range: [0.75, 1.5], scale: log}
  - {name: warp, range: [0.03, 0.14]}
  - {name: rotation, range: [-15, 15]}
  - {name: size, range: [0.9, 1.08]}
  - {name: dx, range: [-1, 1]}
  - {name: dy, range: [-1, 1]}
  - {name: blur, range: [0, 0.5]}
  - {name: ink, range: [0.95, 1]}
  - {name: paper, range: [0, 0.01]}
  - {name: noise, range: [0.002, 0.005], scale: log}
