# The commands of hone run. The matrices are small, so more threads would only contend with the server.
generator: OMP_NUM_THREADS=1 python3 generator.py
train: OMP_NUM_THREADS=1 python3 train.py --labels 30
