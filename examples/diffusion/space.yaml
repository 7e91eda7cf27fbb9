# What the prompts vary. prompts.py turns a scenario into words.
name: signs
factors:
  - name: shape
    levels: {circle: 0.5, square: 0.3, triangle: 0.2}
  - name: colour
    levels: [red, green, blue]
  - name: light
    levels: {day: 0.7, night: 0.3}
