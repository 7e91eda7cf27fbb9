package tablefile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// unitScales has, for each physical dimension, the size of each unit in the smallest one. The prefix micro is listed
// twice, as the micro sign and as the Greek letter mu.
var unitScales = []map[string]float64{
	{
		"ns":   1,
		"us":   1e3,
		"µs":   1e3,
		"μs":   1e3,
		"ms":   1e6,
		"s":    1e9,
		"sec":  1e9,
		"min":  6e10,
		"h":    3.6e12,
		"hr":   3.6e12,
		"hrs":  3.6e12,
		"d":    8.64e13,
		"days": 8.64e13,
	},
	{
		"nm":   1,
		"um":   1e3,
		"µm":   1e3,
		"μm":   1e3,
		"mm":   1e6,
		"cm":   1e7,
		"dm":   1e8,
		"m":    1e9,
		"km":   1e12,
		"in":   2.54e7,
		"inch": 2.54e7,
		"ft":   3.048e8,
		"yd":   9.144e8,
		"mi":   1.609344e12,
	},
	{"mg": 1, "g": 1e3, "kg": 1e6, "t": 1e9, "oz": 28349.523125, "lb": 453592.37, "lbs": 453592.37},
	{"Hz": 1, "kHz": 1e3, "MHz": 1e6, "GHz": 1e9},
	{
		"B":   1,
		"kB":  1e3,
		"KB":  1e3,
		"MB":  1e6,
		"GB":  1e9,
		"TB":  1e12,
		"KiB": 1 << 10,
		"MiB": 1 << 20,
		"GiB": 1 << 30,
		"TiB": 1 << 40,
	},
	{"km/h": 1, "kph": 1, "m/s": 3.6, "mph": 1.609344},
	{"mV": 1, "V": 1e3, "kV": 1e6}, {"mA": 1, "A": 1e3},
	{"mW": 1, "W": 1e3, "kW": 1e6, "MW": 1e9}, {"Wh": 1, "kWh": 1e3},
	{"Pa": 1, "hPa": 100, "mbar": 100, "kPa": 1e3, "bar": 1e5}, {"ml": 1, "mL": 1, "l": 1e3, "L": 1e3},
	{"lx": 1, "lux": 1, "klx": 1e3}, {"px": 1, "pixel": 1, "pixels": 1}, {"°": 1, "deg": 1}, {"‰": 1, "%": 10},
}

// dimensionOf returns the scales of the dimension that has all the units, or nil.
func dimensionOf(units ...string) map[string]float64 {
	for _, scales := range unitScales {
		if !slices.ContainsFunc(units, func(unit string) bool { return scales[unit] == 0 }) {
			return scales
		}
	}
	return nil
}

// unitConversionCandidate returns the candidate for numbers that have different units of one dimension. The target unit
// is the unit that the user declares, else the unit in the column's name, else the most frequent. It returns false if
// the units cannot be converted. units counts how often the sample has each unit.
func unitConversionCandidate(
	rawSQL string, style numberStyle, units map[string]int, col *columnScan,
) (candidate, bool) {
	found := lists.SortedKeys(units)
	scales := dimensionOf(found...)
	unitInName := ""
	words := strings.FieldsFunc(col.Name, func(r rune) bool { return strings.ContainsRune(" _.()[]", r) })
	if len(words) > 1 && scales[words[len(words)-1]] != 0 {
		unitInName = words[len(words)-1]
	}

	target := cmp.Or(col.declaration.unit, unitInName, mostFrequent(units))
	if scales[target] == 0 {
		return candidate{}, false
	}

	// All units of the dimension are accepted, since the sample may lack a rare one.
	var cases strings.Builder
	for _, unit := range lists.SortedKeys(scales) {
		fmt.Fprintf(&cases, " WHEN %s THEN %s", literal(unit), double(scales[unit]))
	}

	// suffix is an SQL regular expression for the unit at the end of a value. It is stripped before style parses the
	// number. The result is the number × the scale of its unit / the scale of the target.
	const suffix = `'\s*([^\d\s]+)$'`
	style.suffix = ""
	number := style.sql("regexp_replace(" + rawSQL + ", " + suffix + ", '')")
	c := candidate{
		kind: KindNumber,
		unit: target,
		// Twelve digits drop the rounding error of the conversion, which could move a value across a bin edge.
		sql: fmt.Sprintf("printf('%%.12g', %s * CASE regexp_extract(%s, %s, 1)%s END / %s)::DOUBLE",
			number, rawSQL, suffix, cases.String(), double(scales[target])),
	}
	c.note = fmt.Sprintf(
		"its values have different units (%s) and are converted to %s; --column %s=number:UNIT chooses another unit",
		humanize.List(found), target, col.shellName())
	return c, true
}
