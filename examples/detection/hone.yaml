# The commands of hone run. The matrices are small, so more threads would only contend with the server.
generator: OMP_NUM_THREADS=1 python3 generator.py
train: OMP_NUM_THREADS=1 python3 train.py
# The held-out images become a dataset, so that the web UI can show which objects a model missed.
setup: |
  rm -rf .hone/test && python3 split.py .hone/test
  hone space put space.yaml
  hone import .hone/test --space detection --name detection-test --members image,boxes >/dev/null
