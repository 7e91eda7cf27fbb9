// Package datacmd implements the commands that put data into Hone and take data out: `hone outcomes`, `observe`,
// `model`, `dataset`, `sample`, `import`, `tag` and `make`.
package datacmd
