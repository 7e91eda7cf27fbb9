# The commands of hone run. The matrices are small, so more threads would only contend with the server.
setup: python3 split.py # checks the folder that settings.py names
generator: OMP_NUM_THREADS=1 python3 generator.py
train: OMP_NUM_THREADS=1 python3 train.py
