package simulation

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"hone/coordinator/state"
)

// This file simulates a server that is started from an outdated copy of a data directory, and shares the cluster's
// lake. The copy lacks later commits, so its garbage collector would delete their objects. To prevent that, each leader
// regularly writes a mark to the lake: the ID of its tenure (its time as leader) and its position in the log. A server
// whose state does not include every mark must not collect garbage (C18).

// mark is a leader's mark in the lake.
type mark struct {
	position uint64
	// applied is the number of log entries that its leader had applied. Only the checks read it.
	applied int
}

// markLake begins a tenure, and then writes its position to the lake every second.
func (t *term) markLake() {
	id := fmt.Sprint("term ", t.number)
	position, hasBegun := t.n.state.TenurePosition(id)
	if hasBegun {
		t.w.lake.marks[id] = mark{position: position, applied: t.n.applied}
		if !t.w.reference.Includes(id, position) {
			violation("C18: the cluster takes its own mark, of %s at %d, for a foreign one", id, position)
		}
	} else {
		t.n.propose(state.Command{BeginTenure: &state.BeginTenure{ID: id}}, func(state.Event, error) {})
	}
	t.after(time.Second, "marks the lake", t.markLake)
}

// copyDirectory copies a node's data directory. Later, a server starts from the copy and collects garbage. It must
// not delete anything if a leader has marked the lake since the copy first lacked a part.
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

		// Find a part that the cluster needs, but that the copy would delete.
		var endangered string
		for _, key := range w.lake.keys {
			isGarbageToClone := epochOf(key) < clone.Epoch() && !clone.References(key)
			if isGarbageToClone && w.reference.References(key) && strings.HasPrefix(key, "parts") {
				endangered = key
			}
		}
		committed := len(w.log.entries)
		w.after(3*time.Second, nil, "the copy collects garbage", func() { w.checkCopy(clone, endangered, committed) })
	})
}

// checkCopy checks that a copy does not delete the part endangered, which the log's first entries reference.
func (w *world) checkCopy(clone *state.State, endangered string, entries int) {
	var seesForeignMark, isMarked bool
	for id, m := range w.lake.marks {
		seesForeignMark = seesForeignMark || !clone.Includes(id, m.position)

		// A deposed leader may have applied its successor's entries, which its own mark does not cover.
		last, _ := w.reference.TenurePosition(id)
		isMarked = isMarked || (m.applied >= entries && last == w.reference.Position())
	}

	w.cover("a copied data directory refuses to collect", seesForeignMark && endangered != "")
	if isMarked && !seesForeignMark && endangered != "" {
		violation("C18: a copied data directory deletes %s", endangered)
	}
}
