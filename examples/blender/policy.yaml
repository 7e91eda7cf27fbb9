# How the model's failures decide the next samples. Omitted keys have their defaults;
# examples/policy.yaml explains each.
#
#     hone policy put policy.yaml

name: sorting-first-look
minimum_rows: 150 # this campaign is small
