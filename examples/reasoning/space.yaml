# The arguments of problems() in task.py. Nothing says which levels are hard.
name: sums
factors:
  - {name: terms, kind: ordinal, levels: [2, 3, 4, 5, 6, 7, 8]}
  - {name: digits, kind: ordinal, levels: [1, 2, 3, 4, 5, 6]}
