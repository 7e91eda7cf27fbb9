# Before hone run creates campaigns, it makes nine models and imports them into the asset catalogue.
setup: |
  python3 assets.py models >/dev/null
  hone asset import models/assets.csv

# What Hone must beat. Give it the fidelity of campaign.yaml.
before: python3 before.py {dir} {count} {seed} draft
