// Package datacmd implements the commands that put data into Hone and take data out: `hone outcomes`, `observations`,
// `model`, `dataset`, `sample`, `import`, `tag` and `make`.
package datacmd
