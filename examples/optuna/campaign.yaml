name: peaks
space: peak
generator: peak
policy: tail # Hone's arm
seed: 0

samples: 240 # over all rounds
rounds: 4
