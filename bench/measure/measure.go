package measure

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	pretty "github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// Measure is one figure of the benchmark: one line of --output json.
type Measure struct {
	// Name says what was measured, from the general to the particular:
	// samples/shapes/hone/worst.
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit,omitempty"`
	// Baseline is the figure that Value is compared with, and Ratio their quotient; for paired seeds, the mean of the
	// per-seed ratios.
	Baseline *float64 `json:"baseline,omitempty"`
	Ratio    *float64 `json:"ratio,omitempty"`
	// Lower and Upper are the 95 % confidence interval of Ratio, or of Value if there is no baseline; nil for a single
	// run.
	Lower *float64 `json:"lower,omitempty"`
	Upper *float64 `json:"upper,omitempty"`
	// Bound is "at least", "at most" or "unbounded" if Ratio is censored: some runs ended before the measured event.
	Bound string   `json:"bound,omitempty"`
	Seeds []uint64 `json:"seeds,omitempty"`
	// Goal is an optional threshold for regression checks, and Met says whether Value meets it. Tables omit both.
	Goal string `json:"goal,omitempty"`
	Met  *bool  `json:"met,omitempty"`
	// Note explains the figure.
	Note string `json:"note,omitempty"`
}

// Against compares the value with a baseline, by their quotient.
func (m Measure) Against(baseline float64) Measure {
	m.Baseline = &baseline
	if ratio := m.Value / baseline; !math.IsNaN(ratio) && !math.IsInf(ratio, 0) {
		m.Ratio = &ratio
	}
	return m
}

// Within sets the interval, where there is one.
func (m Measure) Within(lower, upper float64) Measure {
	if !math.IsNaN(lower) && !math.IsNaN(upper) {
		m.Lower = &lower
		m.Upper = &upper
	}
	return m
}

// Share is like Within, but clamps the interval to [0, 1].
func (m Measure) Share(lower, upper float64) Measure {
	return m.Within(max(0, lower), min(1, upper))
}

// WithGoal sets Goal and Met.
func (m Measure) WithGoal(met bool, format string, args ...any) Measure {
	m.Goal = fmt.Sprintf(format, args...)
	m.Met = &met
	return m
}

// Interval returns the mean of values and its 95 % confidence interval (Student's t). The bounds are NaN for fewer than
// two values.
func Interval(values []float64) (mean, lower, upper float64) {
	mean = stat.Mean(values, nil)
	n := float64(len(values))
	if n < 2 {
		return mean, math.NaN(), math.NaN()
	}
	t := distuv.StudentsT{Mu: 0, Sigma: 1, Nu: n - 1}.Quantile(.975)
	half := t * stat.StdDev(values, nil) / math.Sqrt(n)
	return mean, mean - half, mean + half
}

// WriteLines prints one JSON line per measure.
func WriteLines(w io.Writer, measures []Measure) error {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	for i := range measures {
		if err := encoder.Encode(&measures[i]); err != nil {
			return err
		}
	}
	return nil
}

// Header has the column names of a table of measures.
var Header = []string{"measure", "value", "unit", "baseline", "ratio", "95 % interval"}

// Row formats the measure as the cells under Header.
func (m *Measure) Row() []string {
	optional := func(x *float64) string {
		if x == nil {
			return ""
		}
		return Figure(*x)
	}

	interval := ""
	if m.Lower != nil && m.Upper != nil {
		interval = Figure(*m.Lower) + " to " + Figure(*m.Upper)
	}
	return []string{m.Name, Figure(m.Value), m.Unit, optional(m.Baseline), m.sign() + optional(m.Ratio), interval}
}

// sign returns the prefix of a censored ratio.
func (m *Measure) sign() string {
	switch m.Bound {
	case AtLeast:
		return "≥ "
	case AtMost:
		return "≤ "
	case Unbounded:
		return "~ "
	default:
		return ""
	}
}

// The values of Bound.
const (
	AtLeast   = "at least"
	AtMost    = "at most"
	Unbounded = "unbounded"
)

// Figure formats a number with about three significant digits.
func Figure(x float64) string {
	switch size := math.Abs(x); {
	case size == math.Trunc(size) && size < 1e15:
		return strconv.FormatFloat(x, 'f', -1, 64)
	case size >= 100:
		return strconv.FormatFloat(x, 'f', 0, 64)
	case size >= 10:
		return strconv.FormatFloat(x, 'f', 1, 64)
	case size >= 1.1:
		return strconv.FormatFloat(x, 'f', 2, 64)
	case size >= .1: // for a ratio near 1, the excess over 1 matters
		return strconv.FormatFloat(x, 'f', 3, 64)
	default:
		return strconv.FormatFloat(x, 'g', 2, 64)
	}
}

// WriteTable prints the measures as an aligned table, followed by their notes.
func WriteTable(w io.Writer, measures []Measure) {
	t := pretty.NewWriter()
	style := pretty.StyleDefault
	style.Options = pretty.OptionsNoBordersAndSeparators
	style.Format = pretty.FormatOptions{}
	style.Box.PaddingLeft = ""
	style.Box.PaddingRight = "  "
	t.SetStyle(style)
	t.SuppressTrailingSpaces()
	t.SetColumnConfigs([]pretty.ColumnConfig{
		{Number: 2, Align: text.AlignRight, AlignHeader: text.AlignRight},
		{Number: 4, Align: text.AlignRight, AlignHeader: text.AlignRight},
		{Number: 5, Align: text.AlignRight, AlignHeader: text.AlignRight},
	})

	cells := func(row []string) pretty.Row {
		out := make(pretty.Row, len(row))
		for i := range row {
			out[i] = row[i]
		}
		return out
	}
	t.AppendHeader(cells(Header))
	for i := range measures {
		t.AppendRow(cells(measures[i].Row()))
	}

	fmt.Fprintln(w, t.Render())
	for _, note := range notes(measures, func(name string) string { return name }) {
		fmt.Fprintln(w, note)
	}
}

// notes returns each distinct note, prefixed with the label of the first measure that has it.
func notes(measures []Measure, labelOf func(name string) string) []string {
	var out []string
	seen := map[string]bool{}
	for i := range measures {
		if m := &measures[i]; m.Note != "" && !seen[m.Note] {
			seen[m.Note] = true
			out = append(out, labelOf(m.Name)+": "+m.Note)
		}
	}
	return out
}

// Median returns the middle value, or the upper of the two middle values.
func Median(values []float64) float64 {
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

// Milliseconds converts a duration, truncated to microseconds.
func Milliseconds(d time.Duration) float64 {
	return float64(d.Microseconds()) / 1000
}
