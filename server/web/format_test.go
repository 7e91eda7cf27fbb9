package web

import (
	"math"
	"testing"
)

func TestNumbers(t *testing.T) {
	for function, cases := range map[string]map[float64]string{
		"compact": {9999: "9,999", 12_345: "12.3k", 999_499: "999k", 999_500: "1M", 2.5e9: "2.5B"},
		"rate":    {0: "0", 0.001: "<0.01", 0.25: "0.25", 12.34: "12.3", 99.96: "100", 47_000: "47,000"},
		"percent": {0: "0%", 0.0001: "<0.1%", 0.021: "2.1%", 0.48: "48%", 0.995: "99.5%", 0.99999: "99.9%", 1: "100%", math.Inf(1): missing},
		"money":   {0: "0.00", 0.001: "<0.01", 310.5: "310.50", 2e6: "2,000,000"},
	} {
		for x, want := range cases {
			if got := functions[function].(func(any) string)(x); got != want {
				t.Errorf("%s %v = %q, want %q", function, x, got, want)
			}
		}
	}
}

func TestAMessageKeepsItsTextAndMarksItsTimes(t *testing.T) {
	const want = `&lt;b&gt; at <time datetime="2030-01-02T03:04:05Z">2 Jan 03:04 UTC</time>, not 2030-13-02T03:04:05Z`
	if got := messageHTML("<b> at 2030-01-02T03:04:05.678Z, not 2030-13-02T03:04:05Z"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
