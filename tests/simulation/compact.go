package simulation

import (
	"fmt"
	"slices"

	"hone/coordinator/state"
	"hone/loop"
)

// compact replaces consecutive parts with one that holds their live rows (C21). A row is live unless it is void,
// which means revoked. Rows may be voided concurrently.
func (n *node) compact(reply func(response, error)) {
	w := n.w
	// Parts of samples are chosen twice as often as each other kind. lab is the simulation's space.
	parts := n.state.Parts(pick(w, []loop.PartKind{
		loop.SampleParts, loop.SampleParts, loop.OutcomeParts, loop.VerdictParts,
	}), "lab")
	if len(parts) < 2 {
		reply(nil, nil)
		return
	}

	// Merge two to five parts. The command lists the rows that were void at this point, and so were left out.
	from := w.random.IntN(len(parts) - 1)
	parts = parts[from:min(len(parts), from+2+w.random.IntN(4))]
	command := &state.Compact{}
	var merged content
	for i := range parts {
		p := &parts[i]
		void := make([]uint64, len(p.Part.Void))
		for j, at := range p.Part.Void {
			void[j] = uint64(at)
		}
		command.Inputs = append(command.Inputs, state.Compacting{
			Reference: p.Reference,
			Void:      state.IndicesOf(void...),
		})
		merged.join(w.lake.objects[p.Part.Object.Key], p.Part.Void)
	}

	merged.text = fmt.Sprintf("%d to %d\n", parts[0].First, parts[len(parts)-1].Last)
	rows := len(merged.rows) + len(merged.posts)
	if rows == 0 {
		reply(nil, nil)
		return
	}

	w.after(w.between(0, w.maxBulkTime), &n.actor, "has merged parts", func() {
		n.put("parts", merged, int64(rows), func(o loop.Object, err error) {
			if err != nil {
				reply(nil, nil)
				return
			}
			command.Part = o
			n.propose(state.Command{Compact: command}, func(e state.Event, err error) { reply(e, err) })
		})
	})
}

// join appends another object's rows, except the void ones.
func (c *content) join(other content, void []uint32) {
	for at, r := range other.rows {
		if !isVoid(void, at) {
			c.rows = append(c.rows, r)
		}
	}
	for at, p := range other.posts {
		if !isVoid(void, at) {
			c.posts = append(c.posts, p)
		}
	}
}

// isVoid reports whether a row is in the sorted list of a part's void rows.
func isVoid(void []uint32, row int) bool {
	_, found := slices.BinarySearch(void, uint32(row))
	return found
}

// replace swaps the replaced parts' rows for those of the new part. In a complete view the visible rows must not
// change.
func (v *view) replace(w *world, c *loop.Change) {
	replacement := c.Replace

	// Remove the rows of the replaced parts, and remember them.
	oldSamples := make(map[sample]visibleRow)
	oldPosts := make(map[string]int)
	for reference, p := range v.parts {
		// A part is replaced if the sequences that first added its rows lie within First to Last.
		if p.gone || p.part.Kind != replacement.Part.Kind || p.first < replacement.First || p.last > replacement.Last {
			continue
		}

		p.gone = true
		for name, x := range v.samples {
			if x.reference == reference {
				oldSamples[name] = x
				delete(v.samples, name)
			}
		}

		for id, n := range p.posts {
			oldPosts[id] += n
			v.posts[id] -= n
		}
	}

	// Add the new part without notifying the ledger: its rows have only moved.
	onChange := v.onChange
	v.onChange = nil
	v.addPart(w, c)
	v.onChange = onChange

	// Only a view that has seen every change can compare the rows before and after.
	if !v.isComplete() || !v.sawEveryChange {
		return
	}

	for name, x := range oldSamples {
		if current, ok := v.samples[name]; !ok || current.row != x.row {
			violation("C21: %s is not visible any more, by change %d", x.row.sample, c.Sequence)
		}
	}

	for id, n := range oldPosts {
		if v.parts[c.Sequence].posts[id] != n {
			violation("C21: %s has %d visible rows after change %d, but had %d",
				id, v.parts[c.Sequence].posts[id], c.Sequence, n)
		}
	}

	n := len(w.lake.objects[replacement.Part.Object.Key].rows)
	if replacement.Part.Kind == loop.SampleParts && n != len(oldSamples) {
		violation("C21: change %d puts %d samples in the place of %d", c.Sequence, n, len(oldSamples))
	}
}
