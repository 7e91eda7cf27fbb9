package simulation

import (
	"bytes"
	"fmt"
	"time"

	"hone/coordinator/state"
)

// mark is a leader's mark in the lake (C18).
type mark struct {
	position uint64
	// applied is the number of log entries that its leader had applied. Only the checks read it.
	applied int
}

// keepMark begins a tenure, and then writes its position to the lake every second.
func (t *term) keepMark() {
	id := fmt.Sprint("term ", t.number)
	position, begun := t.n.state.TenurePosition(id)
	switch {
	case begun:
		t.w.lake.marks[id] = mark{position: position, applied: t.n.applied}
		if !t.w.truth.Includes(id, position) {
			violation("C18: the cluster takes its own mark, of %s at %d, for a foreign one", id, position)
		}
	case t.n.state.Version() >= state.Tenures:
		t.n.propose(state.Command{BeginTenure: &state.BeginTenure{ID: id}}, func(state.Event, error) {})
	}
	t.after(time.Second, "marks the lake", t.keepMark)
}

// copyDirectory copies a node's data directory. Later, a server starts from the copy and collects garbage. It must
// refuse if a leader has marked the lake since the copy first lacked a part.
func (w *world) copyDirectory(n *node) {
	var disk bytes.Buffer
	if err := n.state.Snapshot().Encode(&disk); err != nil {
		violation("%s cannot write a snapshot: %v", n.name, err)
	}

	w.after(w.between(0, 10*time.Second), nil, "a copied data directory starts", func() {
		clone, err := state.Restore(&disk)
		if err != nil {
			violation("the copy of %s does not open: %v", n.name, err)
		}
		clone.Apply(state.Entry{Commands: []state.Command{
			{BeginTenure: &state.BeginTenure{ID: "copy"}},
			{RaiseEpoch: &state.RaiseEpoch{Closes: clone.Epoch()}},
		}})

		var endangered string
		for _, key := range w.lake.keys {
			if epochOf(key) < clone.Epoch() && !clone.References(key) && w.truth.References(key) && key[:5] == "parts" {
				endangered = key
			}
		}
		committed := len(w.log.entries)
		w.after(3*time.Second, nil, "the copy collects garbage", func() { w.checkCopy(clone, endangered, committed) })
	})
}

// checkCopy checks that a copy does not delete the part endangered, which the first committed entries reference.
func (w *world) checkCopy(clone *state.State, endangered string, committed int) {
	var refuses, marked bool
	for id, m := range w.lake.marks {
		refuses = refuses || !clone.Includes(id, m.position)

		// A deposed leader may have applied its successor's entries, which its own mark does not cover.
		last, _ := w.truth.TenurePosition(id)
		marked = marked || (m.applied >= committed && last == w.truth.Position())
	}

	w.meet("a copied data directory refuses to collect", refuses && endangered != "")
	if marked && !refuses && endangered != "" {
		violation("C18: a copied data directory deletes %s", endangered)
	}
}
