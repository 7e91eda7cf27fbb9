# What the conversations vary. generator.py turns a scenario into instructions.
name: support
factors:
  - name: domain
    levels: {banking: 0.4, travel: 0.4, software: 0.2}
  - name: task
    levels: {question: 0.6, complaint: 0.3, cancellation: 0.1}
  - name: length
    kind: ordinal
    levels: {short: 0.7, long: 0.3}
  - name: source # a seed document of the sample's domain, from the asset catalogue
    assets:
      where: kind = 'text'
      match: [domain]
