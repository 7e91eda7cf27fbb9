# The commands of hone run. The generator's arguments are the checkpoints that campaign.yaml may choose.
generator: python3 generator.py tiny/model tiny/overfitted

# Trains the checkpoints once (delete the folder tiny to train again), and imports what the gate privacy compares with.
setup: |
  test -e tiny/overfitted/model_index.json || python3 tiny.py
  hone space put space.yaml
  hone import tiny/records --space signs --name records --as png=image.png --protected
  hone import tiny/holdout --space signs --name holdout --as png=image.png --protected
