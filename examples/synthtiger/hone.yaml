generator: synthtiger --output {dir} --count {count} --seed {seed} template.py Digits config.yaml {text=gt.txt}
edit:
  config.yaml:
    postprocess.args.0.args.scale: ["{noise}", "{noise}"]
    postprocess.args.1.args.sigma: ["{blur}", "{blur}"]
    style.args.size: ["{border}", "{border}"]
    transform.args.angle.1: "{angle}"
    pad.args.pxs: [[0, "{pad_y}"], [0, "{pad_x}"], [0, "{pad_y}"], [0, "{pad_x}"]]
# The comparison: the same command, with config.yaml as it is.
before: synthtiger --output {dir} --count {count} --seed {seed} template.py Digits config.yaml {text=gt.txt}
train: python3 train.py {data} {results} --seed {seed}
format: files # {data}/images, and their texts in {data}/labels.txt
validation: test
like: photos
slots: 2

setup: python3 prepare.py # writes digits.txt, photos and test
