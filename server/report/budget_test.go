package report

import "testing"

func TestRanges(t *testing.T) {
	for want, in := range map[string][]int{"": nil, "3": {3}, "1–2": {1, 2}, "1–3, 7, 9–10": {1, 2, 3, 7, 9, 10}} {
		if got := formatRanges(in); got != want {
			t.Errorf("%v: %q, not %q", in, got, want)
		}
	}
}
