# The commands of hone run. The matrices are small, so more threads would only contend with the server.
generator: OMP_NUM_THREADS=1 python3 generator.py
before: OMP_NUM_THREADS=1 python3 before.py {dir} {count} {seed} # what Hone must beat
train: OMP_NUM_THREADS=1 python3 train.py --labels 30
train_once: control # the models of before steer nothing
# The held-out digits become a dataset, so that the web UI can show those that a model gets wrong.
setup: |
  hone space put space.yaml
  python3 held_out.py .hone/held-out
  hone import .hone/held-out/labels.csv --space handwriting --name handwritten --as png=image.png >/dev/null
