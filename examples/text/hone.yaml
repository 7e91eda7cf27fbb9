# The commands of hone run, besides generator.py.
setup: hone asset import seeds.csv
gates:
  judge: python3 judge.py
