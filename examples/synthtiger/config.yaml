corpus: {paths: [digits.txt], weights: [1]}
style:
  prob: 1
  args: {size: [1, 2], rgb: [[0, 0], [0, 0], [0, 0]]}
transform:
  prob: 1
  args: {angle: [0, 10], ccw: 0.5}
pad:
  prob: 1
  args: {pxs: [[0, 4], [0, 4], [0, 4], [0, 4]]}
postprocess:
  args:
    - {prob: 1, args: {scale: [4, 8]}} # noise
    - {prob: 1, args: {sigma: [0, 2]}} # blur
