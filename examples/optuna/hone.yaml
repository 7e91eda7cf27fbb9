train: python3 train.py
arms:
  optuna: {policy: submitted.yaml}
