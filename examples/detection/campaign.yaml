name: objects
space: detection
generator: paste
seed: 0

samples: 320
