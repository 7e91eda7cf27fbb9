package simulation

import (
	"cmp"
	"slices"

	"hone/coordinator/state"
	"hone/loop"
)

// view simulates a node's analytics view: the catalogue and the lake up to a sequence (C20). It is on disk, so it may
// be ahead of a restored node.
type view struct {
	sequence uint64
	at       int64            // the time of the last change
	parts    map[uint64]*part // by the sequence of the change that added them
	// samples are the visible rows, by name without the attempt.
	samples map[sample]visibleRow
	// posts counts the visible rows of each post.
	posts map[string]int
	busy  bool // an update is scheduled
	// completeAt is the sequence that the view must reach to make up for changes that were compacted away before it
	// read them.
	completeAt uint64
	// sawEveryChange is true if the view never skipped a change.
	sawEveryChange bool
	// onChange, if set, is called for every row that appears (1) or disappears (-1).
	onChange func(x visibleRow, delta int)
}

// part is a part that the view has loaded, with the range of changes that added its rows.
type part struct {
	part        *loop.Part
	first, last uint64
	rows        []row
	posts       map[string]int // the part's share of view.posts
	gone        bool           // a compaction has replaced the part
}

// visibleRow is a visible row and its position.
type visibleRow struct {
	row       row
	reference uint64 // the sequence of the change that added the row's part
	position  uint32
}

func newView() *view {
	return &view{
		parts:          make(map[uint64]*part),
		samples:        make(map[sample]visibleRow),
		posts:          make(map[string]int),
		sawEveryChange: true,
	}
}

// updateView makes the view follow the catalogue, with a lag.
func (n *node) updateView() {
	v := n.view
	if v.busy || v.sequence >= n.state.Sequence() {
		return
	}

	v.busy = true
	n.w.after(n.w.between(0, n.maxLag), &n.actor, "follows the catalogue", func() {
		v.busy = false
		if !v.follow(n.w, n.state, 1+n.w.random.IntN(20)) {
			n.view = newView()
			n.w.cover("a view is built again", true)
		} else if v.sequence == n.state.Sequence() && v.isComplete() {
			// A view that is ahead of its restored node is not checked: it serves no reads until the node has caught
			// up.
			n.w.ledger.checkView(v, n.state)
		}
		n.updateView()
	})
}

// isComplete reports whether the view is complete as of its sequence.
func (v *view) isComplete() bool { return v.sequence >= v.completeAt }

// has reports whether exactly this attempt of a sample is visible.
func (v *view) has(s sample) bool {
	visible, ok := v.samples[anyAttempt(s)]
	return ok && visible.row.sample == s
}

// follow applies up to limit changes. It returns false if an object has been garbage-collected, in which case the view
// must be rebuilt.
func (v *view) follow(w *world, s *state.State, limit int) bool {
	for _, c := range s.Changes(v.sequence, limit) {
		// Compaction removes changes. The change after such a gap names, in Whole, the one that makes up for them.
		goesBackwards := c.Sequence <= v.sequence || c.At < v.at
		hasUnexplainedGap := c.Sequence > v.sequence+1 && c.Whole < c.Sequence
		if goesBackwards || hasUnexplainedGap || c.Whole > s.Sequence() {
			violation("C20: change %d at %d, whole at %d, follows change %d at %d",
				c.Sequence, c.At, c.Whole, v.sequence, v.at)
		}

		v.completeAt = max(v.completeAt, c.Whole)
		v.sawEveryChange = v.sawEveryChange && c.Whole == 0
		// A lagging view may find that a part has been garbage-collected. That is a violation if the latest state still
		// refers to the part, or if this view reports its changes.
		if key := keyOf(&c); key != "" && !w.lake.has(key) {
			if v.onChange != nil || w.reference.References(key) {
				violation("C18: change %d references %s, which is gone", c.Sequence, key)
			}
			return false
		}

		v.sequence = c.Sequence
		v.at = c.At
		switch {
		case c.Part != nil:
			v.addPart(w, &c)
		case c.Replace != nil:
			v.replace(w, &c)
		case c.Void != nil:
			v.void(&c)
		}
	}

	return true
}

// keyOf returns the key of the part that a change adds, or "".
func keyOf(c *loop.Change) string {
	switch {
	case c.Part != nil:
		return c.Part.Object.Key
	case c.Replace != nil:
		return c.Replace.Part.Object.Key
	}
	return ""
}

// void removes revoked rows (C13). The change names their part by its Reference, the sequence that added it.
func (v *view) void(c *loop.Change) {
	p := v.parts[c.Void.Reference]
	if p == nil && !v.isComplete() {
		return // the part was merged into one that the view has not read yet
	}
	if p == nil {
		violation("C20: change %d voids rows of change %d, which added no part", c.Sequence, c.Void.Reference)
	}

	for _, at := range c.Void.Rows {
		name := anyAttempt(p.rows[at].sample)
		visible, ok := v.samples[name]
		ok = ok && visible.reference == c.Void.Reference && visible.position == at
		if !ok && v.isComplete() {
			violation("C13: change %d revokes row %d of change %d, which is not visible",
				c.Sequence, at, c.Void.Reference)
		}

		if ok {
			delete(v.samples, name)
			if v.onChange != nil {
				v.onChange(visible, -1)
			}
		}
	}
}

// addPart makes a part's rows visible, except the void ones (C11).
func (v *view) addPart(w *world, c *loop.Change) {
	p := &part{part: c.Part, first: c.Sequence, last: c.Sequence, posts: make(map[string]int)}
	if r := c.Replace; r != nil {
		p.part = &r.Part
		p.first = r.First
		p.last = r.Last
	}

	v.parts[c.Sequence] = p
	object := w.lake.objects[p.part.Object.Key]
	p.rows = object.rows

	switch p.part.Kind {
	case loop.SampleParts:
		for at, r := range object.rows {
			if isVoid(p.part.Void, at) {
				continue
			}

			name := anyAttempt(r.sample)
			if there, ok := v.samples[name]; ok && v.isComplete() {
				violation("I2: %s is visible as row %d of change %d, and %s as row %d of change %d",
					there.row.sample, there.position, there.reference, r.sample, at, c.Sequence)
			}
			v.samples[name] = visibleRow{r, c.Sequence, uint32(at)}
			if v.onChange != nil {
				v.onChange(v.samples[name], 1)
			}
		}
	case loop.OutcomeParts:
		for at, id := range object.posts {
			if !isVoid(p.part.Void, at) {
				p.posts[id]++
				v.posts[id]++
			}
		}
	case loop.VerdictParts, loop.ObservationParts, loop.ScoreParts, loop.CorrectionParts, loop.EpochParts:
	}
}

// sorted returns the visible samples that satisfy wanted, in manifest order.
func (v *view) sorted(wanted func(*sample) bool) []visibleRow {
	var all []visibleRow
	for name, x := range v.samples {
		if wanted(&name) {
			all = append(all, x)
		}
	}
	slices.SortFunc(all, func(a, b visibleRow) int { return compareSamples(&a.row.sample, &b.row.sample) })
	return all
}

func compareSamples(a, b *sample) int {
	m := &a.name
	n := &b.name
	return cmp.Or(cmp.Compare(a.campaign, b.campaign), m.Round-n.Round,
		int(m.Domain)-int(n.Domain), m.Component-n.Component,
		cmp.Compare(m.Index, n.Index), m.Attempt-n.Attempt)
}

// anyAttempt returns the key that all attempts of an index share.
func anyAttempt(s sample) sample {
	s.name.Attempt = 0
	return s
}
