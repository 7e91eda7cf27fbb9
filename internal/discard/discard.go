// Package discard marks the error of a unit that a worker has discarded, although its generator has not failed. The
// leader gets only the error's text, and counts such a unit neither against the worker nor against the samples.
package discard

// FilesChanged begins the error of a unit during which the generator's files have changed.
const FilesChanged = "the generator's files have changed: "
