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
	at       int64
	parts    map[uint64]*part
	// samples are the visible rows, by name without the attempt.
	samples map[sample]seen
	// posts counts the visible rows of each post.
	posts map[string]int
	busy  bool
	// lacks is the sequence that the view must reach to make up for changes that were compacted away before it read
	// them. built is true if it never skipped a change.
	lacks uint64
	built bool
	// changed, if set, is called for every row that appears (1) or disappears (-1).
	changed func(x seen, by int)
}

// part is a part that the view has loaded, with the range of changes that added its rows.
type part struct {
	part        *loop.Part
	first, last uint64
	rows        []row
	posts       map[string]int
	gone        bool
}

// seen is a visible row and its position.
type seen struct {
	row       row
	reference uint64
	at        uint32
}

func newView() *view {
	return &view{
		parts:   make(map[uint64]*part),
		samples: make(map[sample]seen),
		posts:   make(map[string]int),
		built:   true,
	}
}

// tail makes the view follow the catalogue, with a lag.
func (n *node) tail() {
	v := n.view
	if v.busy || v.sequence >= n.state.Sequence() {
		return
	}

	v.busy = true
	n.w.after(n.w.between(0, n.pace), &n.party, "follows the catalogue", func() {
		v.busy = false
		if !v.follow(n.w, n.state, 1+n.w.random.IntN(20)) {
			n.view = newView()
			n.w.meet("a view is built again", true)
		} else if v.sequence == n.state.Sequence() && v.whole() {
			// A view that is ahead of its restored node is not checked: it serves no reads until the node has caught
			// up.
			n.w.ledger.followed(v, n.state)
		}
		n.tail()
	})
}

// whole reports whether the view is complete as of its sequence.
func (v *view) whole() bool { return v.sequence >= v.lacks }

// follow applies up to limit changes. It returns false if an object has been garbage-collected, in which case the view
// must be rebuilt.
func (v *view) follow(w *world, s *state.State, limit int) bool {
	for _, c := range s.Changes(v.sequence, limit) {
		if c.Sequence <= v.sequence || c.At < v.at || (c.Sequence > v.sequence+1 && c.Whole < c.Sequence) ||
			c.Whole > s.Sequence() {
			violation("C20: change %d at %d, whole at %d, follows change %d at %d",
				c.Sequence, c.At, c.Whole, v.sequence, v.at)
		}

		v.lacks = max(v.lacks, c.Whole)
		v.built = v.built && c.Whole == 0
		if key := keyOf(&c); key != "" && !w.lake.has(key) {
			if v.changed != nil || w.truth.References(key) {
				violation("C18: change %d references %s, which is gone", c.Sequence, key)
			}
			return false
		}

		v.sequence = c.Sequence
		v.at = c.At
		switch {
		case c.Part != nil:
			v.show(w, &c)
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

// void removes revoked rows (C13).
func (v *view) void(c *loop.Change) {
	of := v.parts[c.Void.Reference]
	if of == nil && !v.whole() {
		return // the part was merged into one that the view has not read yet
	}
	if of == nil {
		violation("C20: change %d voids rows of change %d, which added no part", c.Sequence, c.Void.Reference)
	}

	for _, at := range c.Void.Rows {
		name := anyAttempt(of.rows[at].sample)
		there, ok := v.samples[name]
		ok = ok && there.reference == c.Void.Reference && there.at == at
		if !ok && v.whole() {
			violation("C13: change %d revokes row %d of change %d, which is not visible",
				c.Sequence, at, c.Void.Reference)
		}

		if ok {
			delete(v.samples, name)
			if v.changed != nil {
				v.changed(there, -1)
			}
		}
	}
}

// show makes a part's rows visible, except the void ones (C11).
func (v *view) show(w *world, c *loop.Change) {
	p := &part{part: c.Part, first: c.Sequence, last: c.Sequence, posts: make(map[string]int)}
	if r := c.Replace; r != nil {
		p.part = &r.Part
		p.first = r.First
		p.last = r.Last
	}

	v.parts[c.Sequence] = p
	object := w.lake.objects[p.part.Object.Key]
	p.rows = object.rows
	void := func(at int) bool {
		_, is := slices.BinarySearch(p.part.Void, uint32(at))
		return is
	}
	switch p.part.Kind {
	case loop.SampleParts:
		for at, r := range object.rows {
			if void(at) {
				continue
			}

			name := anyAttempt(r.sample)
			if there, ok := v.samples[name]; ok && v.whole() {
				violation("I2: %s is visible as row %d of change %d, and %s as row %d of change %d",
					there.row.sample, there.at, there.reference, r.sample, at, c.Sequence)
			}
			v.samples[name] = seen{r, c.Sequence, uint32(at)}
			if v.changed != nil {
				v.changed(v.samples[name], 1)
			}
		}
	case loop.OutcomeParts:
		for at, id := range object.posts {
			if !void(at) {
				p.posts[id]++
				v.posts[id]++
			}
		}
	case loop.VerdictParts, loop.ObservationParts, loop.ScoreParts:
	}
}

// sorted returns the visible samples that satisfy wanted, in manifest order.
func (v *view) sorted(wanted func(*sample) bool) []seen {
	var all []seen
	for name, x := range v.samples {
		if wanted(&name) {
			all = append(all, x)
		}
	}
	slices.SortFunc(all, func(a, b seen) int { return compareSamples(&a.row.sample, &b.row.sample) })
	return all
}

func compareSamples(a, b *sample) int {
	m := &a.name
	n := &b.name
	return cmp.Or(cmp.Compare(a.campaign, b.campaign), m.Round-n.Round,
		int(m.Domain)-int(n.Domain), m.Component-n.Component,
		cmp.Compare(m.Index, n.Index), m.Attempt-n.Attempt)
}

func anyAttempt(s sample) sample {
	s.name.Attempt = 0
	return s
}
