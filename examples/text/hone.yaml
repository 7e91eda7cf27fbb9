# The commands of hone run, besides generator.py.
setup: hone asset import seeds.csv
gates:
  judge: python3 judge.py

train: python3 fit.py {data}/train.jsonl {results}
format: jsonl
train_once: control
validation: validation.csv # steers
ground_truth: {held-out: test.csv} # gives the verdict
outcomes: {validation: validation.csv, held-out: test.csv} # the predictions in {results}
