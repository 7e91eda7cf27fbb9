# The matrices are small, so more threads would only contend with the server.
train: OMP_NUM_THREADS=1 python3 train.py
