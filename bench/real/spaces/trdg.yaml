# trdg at its defaults: only the font varies. printed_digits.py adds the factor font, with all of trdg's Latin fonts.
name: trdg
factors:
  - {name: digit, kind: categorical, levels: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]}
