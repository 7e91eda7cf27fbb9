# The benchmark's second world: sixteen gas sensors are read sixteen times, and a model classifies
# the gas. Each target is a level's share in deployment.
name: nose
description: An electronic nose of 16 sensors, read 16 times while a gas comes and goes
owner: bench

factors:
  - name: mount
    kind: categorical
    levels: {duct: 0.24, wall: 0.18, ceiling: 0.17, floor: 0.15, cabinet: 0.13, mobile: 0.13}

  - name: humidity
    kind: ordinal
    levels: {arid: 0.14, dry: 0.22, mild: 0.24, humid: 0.20, wet: 0.11, dripping: 0.09}

  - name: temperature
    kind: ordinal
    levels: {frost: 0.10, cold: 0.20, mild: 0.34, warm: 0.24, hot: 0.12}

  - name: flow
    kind: ordinal
    levels: {still: 0.22, slow: 0.34, brisk: 0.28, jet: 0.16}

  - name: gas # the class label
    kind: categorical
    levels: {methane: 0.21, propane: 0.18, ammonia: 0.17, acetone: 0.16, ethanol: 0.15, toluene: 0.13}

  - name: dose
    kind: ordinal
    levels: {trace: 0.16, low: 0.24, medium: 0.26, high: 0.215, flood: 0.125}

  - name: age # of the sensors
    kind: ordinal
    levels: {new: 0.24, run_in: 0.26, used: 0.22, worn: 0.16, spent: 0.12}

  - name: interferent # another gas in the air
    kind: categorical
    levels: {none: 0.46, smoke: 0.14, perfume: 0.16, fuel: 0.12, cleaner: 0.12}

  - name: load # the interferent's concentration
    kind: ordinal
    when: {interferent: [smoke, perfume, fuel, cleaner]}
    levels: {faint: 0.45, plain: 0.35, strong: 0.20}

  - name: supply
    kind: categorical
    levels: {mains: 0.44, battery: 0.26, solar: 0.16, crank: 0.14}

  - name: vent
    kind: categorical
    levels: {closed: 0.40, ajar: 0.24, open: 0.18, gusty: 0.18}

constraints:
  # There is no condensation below zero.
  - forbid: {temperature: frost, humidity: dripping}
