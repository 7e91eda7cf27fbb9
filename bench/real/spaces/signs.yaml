# Traffic signs. Fixed before any photograph or result was seen: do not tune it.
name: signs
factors:
  - name: sign
    levels: [c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c14, c15, c16, c17, c18, c19, c20, c21, c22,
             c23, c24, c25, c26, c27, c28, c29, c30, c31, c32, c33, c34, c35, c36, c37, c38, c39, c40, c41, c42]
  - {name: rotation, range: [-35, 35]}
  - {name: shear, range: [-0.35, 0.35]}
  - {name: aspect, range: [0.6, 1.6], scale: log}
  - {name: size, range: [0.4, 1.15]}
  - {name: dx, range: [-0.2, 0.2]}
  - {name: dy, range: [-0.2, 0.2]}
  - {name: exposure, range: [0.08, 2.5], scale: log}
  - {name: gamma, range: [0.4, 2.5], scale: log}
  - {name: haze, range: [0, 0.6]}
  - {name: saturation, range: [0.1, 1.6]}
  - {name: hue, range: [-40, 40]}
  - {name: warmth, range: [-0.4, 0.4]}
  - {name: blur, range: [0.2, 2.5], scale: log}
  - {name: motion, range: [0, 7]}
  - {name: resolution, range: [10, 64], scale: log}
  - {name: noise, range: [0.002, 0.15], scale: log}
  - {name: occlusion, range: [0, 0.5]}
  - {name: shadow, range: [0, 0.8]}
  - {name: bg_light, range: [0.05, 1]}
  - {name: bg_colour, range: [0, 1]}
  - {name: bg_clutter, range: [0, 1]}
  - {name: bg_scale, range: [2, 24], scale: log}
