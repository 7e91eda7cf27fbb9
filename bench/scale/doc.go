// Package scale implements `bench scale`, which measures the CPU time, memory and disk of each operation on a campaign
// of millions of samples, at several sizes. The separate script storage.py measures a project with large samples.
// A run with --keep stores its progress, and continues after an interruption.
// SCALE.md in the parent directory has the figures.
package scale
