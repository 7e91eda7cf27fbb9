generator: python3 render.py --out {dir} --count {count} --seed {seed}
edit:
  render.py: {SUN_STRENGTH: "{sun}", CAMERA_HEIGHT: "{height}", SIZE: "{size}"}
# The comparison: the same command, with the constants as they are.
before: python3 render.py --out {dir} --count {count} --seed {seed}
train: >-
  yolo detect train model=yolo11n.yaml data={data}/data.yaml project={results} seed={seed}
  imgsz=96 epochs=30 optimizer=AdamW lr0=0.003 nbs=16 mosaic=0 workers=0 val=False plots=False
format: yolo
validation: test
like: photos/images
outcomes: {held-out: train/results.csv}
rename: {metrics/mAP50(B): map50}
inputs: [] # Blender writes the time into its images, so this allows Hone to reuse them

# For hone night. The mAP also needs the detections with low scores.
predict: yolo detect predict model={model} source={images} project={results} save_txt save_conf conf=0.001 save=False
nightly:
  photographs: camera
  samples: 50
  model: train/weights/best.pt

# These renders stand in for real photographs. Remove the line when you have some.
setup: (python3 render.py --out photos --count 40 --seed 1 && python3 render.py --out test --count 60 --seed 2) >/dev/null
