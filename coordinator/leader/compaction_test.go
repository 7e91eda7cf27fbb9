package leader

import (
	"slices"
	"testing"

	"hone/coordinator/state"
	"hone/tests/long"
)

// However many commits there are, references grow with rows alone (C21): of parts of
// so many rows each, merged as they come, few are left, and each row is written seldom.
func TestRipe(t *testing.T) {
	long.Large(t)
	for _, rows := range []int64{1, 50, 4095, 4096, 8192, 70_000} {
		var parts []state.PartSummary
		written, next := int64(0), uint64(0)
		const commits = 20_000
		for range commits {
			next++
			parts = append(parts, state.PartSummary{Reference: next, Rows: rows})
			for {
				first, n := pickRun(parts, tierLimits[:4], 16, nil)
				if n == 0 {
					break
				}

				merged := state.PartSummary{}
				for _, p := range parts[first : first+n] {
					merged.Rows += p.Rows
				}
				next++
				merged.Reference = next
				written += merged.Rows
				parts = slices.Replace(parts, first, first+n, merged)
			}
		}

		total := commits * rows
		if most := 32 + int(total/65_536); len(parts) > most || written > 5*total {
			t.Errorf("%d rows a part: %d are left of %d, at most %d are to be; %.1f writes a row", rows, len(parts), commits, most, float64(written)/float64(total))
		}
	}

	if first, n := pickRun([]state.PartSummary{{Rows: 1 << 20}, {Rows: 1 << 20, Voids: maxVoids}, {Voids: maxVoids}}, tierLimits[:], 16, nil); first != 1 || n != 1 {
		t.Errorf("%d parts from %d, where rows were taken out of one so often", n, first)
	}

	small := func(references ...uint64) (parts []state.PartSummary) {
		for _, r := range references {
			parts = append(parts, state.PartSummary{Reference: r, Rows: 10})
		}
		return parts
	}
	if first, n := pickRun(small(1, 2, 3, 4, 5), tierLimits[:], 3, map[uint64]bool{2: true}); first != 2 || n != 3 {
		t.Errorf("%d parts from %d", n, first)
	}
	if _, n := pickRun(small(1, 2, 3, 4, 5), tierLimits[:], 3, map[uint64]bool{2: true, 4: true}); n != 0 {
		t.Errorf("%d parts", n)
	}
}

// C21: the catalogue holds fewer than half of 10,000 references, however many of the
// rows that Hone is made for there are: 1e9 samples and 1e9 outcomes, of ten spaces, that
// came in by the commits that leave the most parts. No merge is of more than twice the
// most rows, and while there are few parts, none is of large ones.
func TestCatalogueStaysSmall(t *testing.T) {
	for _, c := range []struct {
		rows int64 // of a part
		all  int64
		few  int // so many parts are left as they are
	}{{65_536, 2e9, manyParts}, {4096, 1e8, someParts}} {
		partLists := make([]state.PartList, 20)
		for total, next := int64(0), uint64(0); total < c.all; {
			for range 100 {
				next++
				total += c.rows
				partList := &partLists[next%20]
				partList.Parts = append(partList.Parts, state.PartSummary{Reference: next, Rows: c.rows})
			}

			for {
				parts := 0
				for i := range partLists {
					parts += len(partLists[i].Parts)
				}

				of, first, n := PickCompaction(partLists, 16, nil)
				if n == 0 {
					if parts > c.few+1000 {
						t.Fatalf("%d references at %d rows", parts, total)
					}
					break
				}

				next++
				merged := state.PartSummary{Reference: next}
				for _, p := range of.Parts[first : first+n] {
					merged.Rows += p.Rows
				}
				if merged.Rows > 2*MaxMergedRows || parts <= c.few {
					t.Fatalf("%d of %d parts are merged into one of %d rows", n, parts, merged.Rows)
				}
				of.Parts = slices.Replace(of.Parts, first, first+n, merged)
			}
		}
	}
}
