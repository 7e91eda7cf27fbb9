name: peak

factors:
  - {name: x, range: [0, 1]}
  - {name: y, range: [0, 1]}

tasks:
  - name: predict
    verdict: {metric: loss, quantile: 0.95}
