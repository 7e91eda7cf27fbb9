# How the model's failures decide the next samples. Omitted keys have their defaults.

name: sorting-first-look
minimum_rows: 150 # this campaign is small
