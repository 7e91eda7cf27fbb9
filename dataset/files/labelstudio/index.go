package labelstudio

import (
	"time"

	"hone/internal/lists"
)

// overlap is how far a sync looks back before the previous one. It allows for slow transactions, and for a proxy whose
// clock differs from Label Studio's.
const overlap = 2 * time.Hour

// Index lists a queue's tasks, so that a sync reads only the open and the changed ones. It is a cache: with the zero value,
// a sync reads all tasks, and has the same effect.
type Index struct {
	// Project identifies the project. A new database may reuse its address.
	Project string
	// ReadAt is Label Studio's time at the start of the last complete reading.
	ReadAt time.Time
	Tasks  map[int]entry
}

// entry describes a task as it was last read.
type entry struct {
	Example string
	// Settled is the time of the task's last change, if it has answers, and none of them was left out.
	Settled string `json:",omitempty"`
	// IsSubmitted is set if it has an annotation other than a skip.
	IsSubmitted bool `json:",omitempty"`
	// HasLostLabel is set if a person has deleted the annotation that is the example's label, until that label is withdrawn.
	HasLostLabel bool `json:",omitempty"`
}

// resetUnlessFor empties the index if it is for another project, or if Label Studio's clock has been set back.
func (x *Index) resetUnlessFor(project string, now time.Time) {
	if x.Project != project || x.Tasks == nil || now.Before(x.ReadAt) {
		*x = Index{Project: project, Tasks: map[int]entry{}}
	}
}

// since returns the time after which tasks may have changed unseen.
func (x *Index) since() time.Time {
	if x.ReadAt.IsZero() {
		return time.Unix(0, 0)
	}
	return x.ReadAt.Add(-overlap)
}

// mainTasks returns one task for each example that has any: the first submitted one, or else the first.
func (x *Index) mainTasks() map[string]int {
	main := map[string]int{}
	for _, id := range lists.SortedKeys(x.Tasks) {
		e := x.Tasks[id]
		first, hasTask := main[e.Example]
		if !hasTask || (e.IsSubmitted && !x.Tasks[first].IsSubmitted) {
			main[e.Example] = id
		}
	}
	return main
}
