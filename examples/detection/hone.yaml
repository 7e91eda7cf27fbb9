# Divides your folder into real/labelled, real/photos and real/test.
setup: python3 split.py real

# The matrices are small, so more threads would only contend with the server.
generator: OMP_NUM_THREADS=1 python3 generator.py
before: OMP_NUM_THREADS=1 python3 before.py {dir} {count} {seed} # what Hone must beat
train: OMP_NUM_THREADS=1 python3 train.py {data} real/test {results}/detections.json {seed}
format: coco

labels: {folder: real/labelled, share: 0.75}
like: real/photos

# Hone computes the mAP from the script's detections.
outcomes: {held-out: detections.json}
ground_truth: {held-out: real/test}
