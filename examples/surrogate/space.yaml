name: flame

factors: # the arguments of burn in flame.py
  - name: ratio # of fuel to oxygen; at 1, both burn completely
    range: [0.3, 3]
  - name: kelvin # before ignition
    range: [300, 900]
  - name: bar
    range: [1, 40]
  - name: hydrogen # its fraction of the fuel
    range: [0, 1]
    limits: [0, 1]
  - name: oxygen # its fraction of the air
    range: [0.1, 0.4]

tasks:
  - name: predict
    verdict: {metric: loss, quantile: 0.99}
