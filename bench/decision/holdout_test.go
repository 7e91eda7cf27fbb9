package decision

import (
	"math"
	"testing"

	"hone/loop"
	"hone/loop/evidence"
)

// Fisher's test is the share of all ways to pick the slice's rows that have as many
// failures or more.
func TestAbove(t *testing.T) {
	for _, c := range []struct{ n, fails, all int }{{3, 4, 9}, {5, 2, 7}, {1, 1, 6}, {4, 6, 8}} {
		ways := make([]float64, c.n+1)
		total := 0.0
		for rows := range 1 << c.all { // the first rows fail
			n, k := 0, 0
			for i := range c.all {
				if rows>>i&1 == 1 {
					n++
					if i < c.fails {
						k++
					}
				}
			}

			if n == c.n {
				ways[k]++
				total++
			}
		}

		more := 0.0
		for k := c.n; k >= 0; k-- {
			more += ways[k]
			if got := fisherExact(k, c.n, c.fails, c.all); math.Abs(got-more/total) > 1e-9 {
				t.Errorf("%d of %+v: %v, want %v", k, c, got, more/total)
			}
		}
	}
}

// A script assigns each row to a table for searching or one for verifying. A slice found in the first is judged on the
// second.
func TestSplitBy(t *testing.T) {
	r := &evidence.Rows{Space: &loop.Space{Factors: []loop.Factor{{Name: "f", Levels: []loop.Level{{Name: "a"}, {Name: "b"}}}}}, Codes: [][]loop.Code{nil}}
	letters := ""
	for i := range 400 {
		r.Codes[0] = append(r.Codes[0], loop.Code(i%2))
		letters += []string{"S", "s", "V", "v", ".", ".", "s", "s", "v", "v"}[i%10]
	}

	h, err := splitBy(letters, r)
	if err != nil || len(h.search) != 160 || len(h.verify) != 160 {
		t.Fatalf("%v: %d to search, %d to verify", err, len(h.search), len(h.verify))
	}
	a, b := loop.Slice{{Factor: 0, Level: 0}}, loop.Slice{{Factor: 0, Level: 1}}
	if verify := h.part(h.verify); !replicates(verify, a) || replicates(verify, b) || overlapFraction(verify, a, []loop.Slice{b}) != 0 || overlapFraction(verify, a, []loop.Slice{a}) != 1 {
		t.Error("half of the rows with a fail, and none with b")
	}
	if _, err := splitBy(letters[1:], r); err == nil {
		t.Error("a row without a letter was let pass")
	}
}
