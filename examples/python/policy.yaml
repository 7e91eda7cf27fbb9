# How the model's failures decide the next samples. Omitted keys have their defaults;
# examples/policy.yaml explains each.
#
#     hone policy put examples/python/policy.yaml

name: parts-careful
owner: vision
minimum_rows: 200 # this campaign is small
