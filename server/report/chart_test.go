package report

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// For any points, nothing is drawn outside a chart.
func TestChartsStayInside(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pair := regexp.MustCompile(`^(-?[0-9.]+),(-?[0-9.]+)$`)
	for range 300 {
		s := SliceAccuracy{Name: "s"}
		for range random.IntN(6) {
			p := AccuracyPoint{Samples: random.Int64N(1 << random.IntN(50)), Rows: 1 + random.Int64N(100), Accuracy: random.Float64(), Examples: strconv.Itoa(random.IntN(2))}
			p.Lower, p.Upper = wilson(p.Accuracy, float64(p.Rows))
			s.Campaign = append(s.Campaign, p)
		}

		if random.IntN(2) == 0 {
			s.Control = slices.Clone(s.Campaign)
		}

		low, high := accuracyRange(&s)
		c := newLineChart(&s, 300, 150, low, high, "control")
		if len(c.YTicks) < 2 || len(c.YTicks) > 8 {
			t.Fatalf("%d ticks from %v to %v", len(c.YTicks), low, high)
		}

		for _, segment := range slices.Concat(c.Segments, c.ControlSegments) {
			for point := range strings.FieldsSeq(segment.Line + " " + segment.Band) {
				m := pair.FindStringSubmatch(point)
				if m == nil {
					t.Fatalf("point %q", point)
				}
				x, _ := strconv.ParseFloat(m[1], 64)
				y, _ := strconv.ParseFloat(m[2], 64)
				if x < c.Left-.1 || x > c.Right+.1 || y < c.Top-.1 || y > c.Bottom+.1 {
					t.Fatalf("%s lies outside of the chart %+v", point, c)
				}
			}
		}
	}
}

// A line, and a statement that accuracy changed, needs the same examples at both ends.
func TestNoTrendAcrossExamples(t *testing.T) {
	for examples, want := range map[string]struct {
		segments int
		note     string
	}{
		"aaa": {1, "from 90.0%"},
		"abb": {2, "from 80.0%"},
		"aba": {3, "from 90.0%"},
		"aab": {2, "in 100 outcomes"},
	} {
		s := SliceAccuracy{Name: "s"}
		for i, hash := range examples {
			s.Campaign = append(s.Campaign, AccuracyPoint{Samples: int64(i), Rows: 100, Accuracy: .9 - .1*float64(i), Examples: string(hash)})
		}

		p := newPage(&Numbers{Accuracy: []SliceAccuracy{s, s}})
		if len(p.Overall.Segments) != want.segments || p.Tiles[0].Note != want.note {
			t.Errorf("%s: %d segments, %q; want %+v", examples, len(p.Overall.Segments), p.Tiles[0].Note, want)
		}
		if examples == "aab" && strings.Contains(p.Charts[0].Label+p.Charts[0].Start+p.Tiles[0].Note+p.Tiles[1].Note, "90.0") {
			t.Errorf("the page compares with other examples: %+v", p.Tiles)
		}
	}
}

func TestTicksAreFewAtAnyMagnitude(t *testing.T) {
	for _, span := range [][2]float64{{0, 1}, {1e-20, 3e-20}, {1e17, 1e17 + 16}, {-1e30, 1e30}} {
		if ticks := Ticks(span[0], span[1]); len(ticks) < 3 || len(ticks) > 7 {
			t.Errorf("%v has the ticks %v", span, ticks)
		}
	}
}
