package spec

import (
	"math"
	"slices"
	"strconv"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// rangeBins is the number of bins of a factor that is declared by its range. Documents name these bins, so neither
// their number nor the rounding of their edges may change.
const rangeBins = 5

// readRange makes the levels of a numeric factor from its range. Unless the factor has a target, its values are uniform
// on the scale. o is the factor's mapping, and n the value of its key range. After an error, the result is nil.
func (d *document) readRange(o object, n *node, f *loop.Factor) []loop.Level {
	field := o.path("range")
	scale := f.Scale
	if n.kind != sequence || len(n.items) != 2 {
		d.reject(n, field, "for example [0, 10]; to choose the bins, use edges", "a list of two numbers is expected")
		return nil
	}

	var low, high float64
	if !d.readNumber(n.items[0], indexPath(field, 0), &low) || !d.readNumber(n.items[1], indexPath(field, 1), &high) {
		return nil
	}
	if f.Integer {
		if low != math.Trunc(low) || high != math.Trunc(high) {
			d.reject(n, field, "write whole numbers, or remove kind: integer", "the range has a fraction")
			return nil
		}
		high++ // the upper edge, since the range includes its end
	}
	if high <= low {
		d.reject(n, field, "write [low, high]", "%s is not above %s", n.items[1].text, n.items[0].text)
		return nil
	}
	if scale == space.Log && low <= 0 {
		d.reject(n, field, "start above 0, or remove scale: log", "a log scale cannot start at %s", n.items[0].text)
		return nil
	}

	// The bins are read as if the document had their edges in the place of the range.
	edges := rangeEdges(low, high, scale)
	if f.Integer { // a short range gets a bin for each number
		edges = slices.Compact(lists.Map(edges, func(edge float64) float64 { return math.Floor(edge + 0.5) }))
	}
	list := &node{kind: sequence, line: n.line, column: n.column}
	for i, edge := range edges {
		ascends := i == 0 || edge > edges[i-1]
		if !ascends || math.IsInf(high-low, 0) {
			d.reject(n, field, "use edges", "the range is too narrow or too wide to divide into %d bins", rangeBins)
			return nil
		}
		list.items = append(list.items, &node{kind: number, text: humanize.Edge(edge), line: n.line, column: n.column})
	}

	levels := d.readBins(o, list)
	if o.get("target") == nil {
		for i := range levels {
			share := widthOnScale(levels[i].Low, levels[i].High, scale) / widthOnScale(low, high, scale)
			levels[i].Target = roundToPower(share, -9)
		}
	}
	return levels
}

// readLimits reads the value of a factor's key limits, in which null is an open end.
func (d *document) readLimits(n *node, field string) *space.Limits {
	if n.kind != sequence || len(n.items) != 2 {
		d.reject(n, field, "for example [0, 255], or [0, null] for no upper limit", "a list of two limits is expected")
		return nil
	}

	readEnd := func(i int) *float64 {
		var limit float64
		if n.items[i].kind == null || !d.readNumber(n.items[i], indexPath(field, i), &limit) {
			return nil
		}
		return &limit
	}
	return &space.Limits{Low: readEnd(0), High: readEnd(1)}
}

// rangeEdges divides a range into bins of about equal width on the scale. Each inner edge is rounded to the second
// significant digit of its bin's width.
func rangeEdges(low, high float64, scale space.Scale) []float64 {
	whole := loop.Factor{Kind: space.Numeric, Scale: scale, Levels: []loop.Level{{Low: low, High: high}}}

	// The range is taken as a single bin, in which Value maps a position from 0 to 2^32 to a value on the scale.
	exactEdge := func(i uint64) float64 {
		value, _ := whole.Value(0, uint32(i*math.MaxUint32/rangeBins)) // the same on every machine, unlike math.Pow
		return value
	}

	edges := []float64{low}
	for i := uint64(1); i < rangeBins; i++ {
		edge := exactEdge(i)
		size := exactEdge(i+1) - edge
		if scale == space.Log {
			size = min(size, edge)
		}
		// The margin keeps a size of 0.999… from getting one more digit than a size of 1.
		magnitude := math.Floor(math.Log10(size) + 1e-6)
		edges = append(edges, roundToPower(edge, int(magnitude)-1))
	}
	return append(edges, high)
}

// widthOnScale is the length of an interval on a scale.
func widthOnScale(low, high float64, scale space.Scale) float64 {
	if scale == space.Log {
		return math.Log(high / low)
	}
	return high - low
}

// roundToPower rounds a value to a multiple of 10^exponent that prints without spurious digits.
func roundToPower(value float64, exponent int) float64 {
	multiple := int64(math.Round(value / math.Pow10(exponent)))
	rounded, err := strconv.ParseFloat(strconv.FormatInt(multiple, 10)+"e"+strconv.Itoa(exponent), 64)
	if err != nil {
		return math.NaN()
	}
	return rounded
}
