package project

import (
	"log/slog"
	"regexp"
	"sync"
	"time"

	"hone/api/code"
)

const (
	// maxRestarts is how often the same data may restart a generator, each time within quickRestart of its start, before
	// they count as its output.
	maxRestarts  = 2
	quickRestart = 5 * time.Minute
)

// cachePath matches the files of a cache, and the texts in a folder of logs.
var cachePath = regexp.MustCompile(`(?i)(^|[/_.-])caches?([/_.-]|$)|(^|/)logs?/.*\.(txt|csv|tsv|jsonl?)$`)

// GeneratorOutputs recognises what a generator writes. It outlasts restarts, and so also learns of the writes that
// [IsGeneratorOutput] cannot see, such as those of a compiled library.
type GeneratorOutputs struct {
	log *slog.Logger

	mu sync.Mutex
	// restarts counts the consecutive quick restarts, by the key of the change that has caused them.
	restarts map[string]int
}

// NewGeneratorOutputs returns the outputs of a generator that has not started yet.
func NewGeneratorOutputs(log *slog.Logger) *GeneratorOutputs {
	return &GeneratorOutputs{log: log, restarts: map[string]int{}}
}

// Includes reports whether a change is the generator's.
func (o *GeneratorOutputs) Includes(change code.Change) bool {
	if cachePath.MatchString(change.Path) || IsGeneratorOutput(change) {
		return true
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	if o.restarts[change.Key()] < maxRestarts {
		return false
	}
	o.log.Warn("a file keeps changing while units run, so it counts as the generator's output; "+
		"if it is an input, restart the worker", "file", change.Path)
	return true
}

// NoteRestart records why a generator that began at started is restarted.
func (o *GeneratorOutputs) NoteRestart(cause *code.ChangedError, started time.Time) {
	if cause == nil || cause.DuringUnit == nil {
		return
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	key := cause.DuringUnit.Key()
	if time.Since(started) > quickRestart {
		delete(o.restarts, key)
	}
	o.restarts[key]++
}
