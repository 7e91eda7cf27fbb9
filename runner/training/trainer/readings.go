package trainer

import (
	"cmp"
	"fmt"
	"strings"
	"sync"

	"hone/dataset/files/evalfile"
	"hone/internal/humanize"
)

// readings remembers how the results of a run's earlier trainings were read.
type readings struct {
	// printed has the sentences that the user has seen.
	printed sync.Map
}

func (r *readings) isNew(sentence string) bool {
	_, wasPrinted := r.printed.LoadOrStore(sentence, true)
	return !wasPrinted
}

// explainReading says how a set's file was read, unless an earlier one was read in the same way.
func (t *Runner) explainReading(set, file string, results *evalfile.Results) {
	kind := cmp.Or(results.Kind, "a table with a row for each example")
	notes := humanize.Optional(" %s", strings.Join(results.Notes, " "))
	if t.readings.isNew(set + kind + notes) {
		t.notef("%s", humanize.Printable(fmt.Sprintf("%s: read %s as %s.%s", set, file, kind, notes)))
	}

	for _, warning := range results.Warnings {
		if t.readings.isNew(set + warning) {
			t.Warn(humanize.Printable(fmt.Sprintf("%s (%s): %s", file, set, warning)))
		}
	}
}
