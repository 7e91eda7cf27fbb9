# The held-out photos become a dataset, so that the web UI can show those that a model gets wrong.
setup: |
  hone space put space.yaml
  rm -rf .hone/test && python3 camera.py .hone/test
  hone import .hone/test --space parts --name parts-test --as png=image.png >/dev/null
