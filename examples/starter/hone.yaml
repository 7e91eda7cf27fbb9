generator: python3 render.py --out {dir} --seed {seed} --part {part} --radius {radius} --shift {shift} --light {light}
before: python3 before.py --out {dir} --seed {seed} --count {count} {class=(*)/*.png} # what Hone must beat
train: python3 train.py --data {data} --out {results} --seed {seed}
format: imagefolder # {data}/train/CLASS/NAME.png
validation: test    # {data}/val leads to these labelled images, which only measure the result
like: photos        # the unlabelled images that steer Hone's samples
camera: {noise: on} # adds the photographs' noise; with "true", Hone alone decides which effects to add
slots: 2            # generator processes

setup: python3 simulate.py # writes photos and test; remove this line when you have real images
