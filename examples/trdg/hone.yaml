generator: >-
  trdg --output_dir {dir} --count {count} --name_format 2 {text=labels.txt} --dict digits.txt --format 32
  --blur {blur} --skew_angle {skew} --random_skew --stroke_width {stroke} --margins {margin_y},{margin_x},{margin_y},{margin_x}
  --background {background} {fit?--fit}
# The comparison: trdg with its default flags.
before: trdg --output_dir {dir} --count {count} --name_format 2 {text=labels.txt} --dict digits.txt
train: python3 train.py {data} {results} --seed {seed}
format: files # {data}/images, and their texts in {data}/labels.txt
validation: test
like: photos
inputs: [] # trdg takes no seed, so this allows Hone to reuse its samples on systems other than Linux
slots: 2

setup: python3 prepare.py # writes digits.txt, photos and test
