# The commands that make one sample, make the baseline's samples, and train a model.
generator: python3 render.py --out {dir} --seed {seed} --part {part} --radius {radius} --shift {shift} --light {light}
before: python3 before.py --out {dir} --seed {seed} --count {count} {class=(*)/*.png}
train: python3 train.py --data {data} --out {results} --seed {seed}

format: imagefolder # train.py finds its training images in {data}/train, with a folder for each class
validation: test    # the folder of labelled photographs that test the models; train.py finds them in {data}/val
like: photos        # the folder of unlabelled photographs that Hone's samples should resemble
camera: {noise: on} # a simulated camera makes Hone's samples as noisy as the photographs
slots: 2            # how many copies of the generator run at a time

setup: python3 simulate.py # writes photos and test; remove this line when you have real images

# hone night uses the lines below.
nightly:
  photographs: camera # the camera's folder; it may have a folder for each site and day
  samples: 100        # new samples each night
  ask: 5              # labels a night, on average
  # encoder: facebook/dinov2-small # learns from unlabelled photographs; needs PyTorch
  model: model.json   # the file or folder in {results} that production needs
predict: python3 predict.py --model {model} --images {images} --out {results}
