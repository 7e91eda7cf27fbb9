# Traffic signs as a renderer makes them by default: only the background varies. signs.py has the other values.
name: signs-clean
factors:
  - name: sign
    levels: [c0, c1, c2, c3, c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c14, c15, c16, c17, c18, c19, c20, c21, c22,
             c23, c24, c25, c26, c27, c28, c29, c30, c31, c32, c33, c34, c35, c36, c37, c38, c39, c40, c41, c42]
  - {name: bg_light, range: [0.05, 1]}
  - {name: bg_colour, range: [0, 1]}
  - {name: bg_clutter, range: [0, 1]}
  - {name: bg_scale, range: [2, 24]}
