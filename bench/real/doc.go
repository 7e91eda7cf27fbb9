// Package real implements `bench real`, which measures what steering and the choice of labels gain on real data. It
// runs arms.py for each of 14 tasks, through a real server. The other scripts in this directory are its modules, or
// further benchmarks on real data. REAL.md in the parent directory has the figures.
package real
