// Package worker implements `bench worker`, which measures whether Hone leaves a GPU or an API idle. It alternates
// between a generator under a worker and the same function without Hone. DISPATCH.md in the parent directory has the
// figures.
package worker
