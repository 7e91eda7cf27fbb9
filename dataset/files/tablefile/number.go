package tablefile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// This file proposes a candidate (see infer.go) for formatted numbers, such as "€ 1.234,50", "(12)" or "5 km". It
// splits each string of a sample into a prefix, a body and a suffix, derives one numberStyle for the column, and turns
// the style into SQL that parses all rows.

// numberStyle is a locale- or unit-specific number format.
type numberStyle struct {
	decimalComma       bool
	thousandsSeparator string // empty if there is none
	// prefix and suffix surround each number, such as € and km.
	prefix, suffix string
	// needsNormalising is set if numbers have a trailing minus, parentheses for negatives, or full-width characters.
	needsNormalising bool
}

// numberUnits are the recognised unit suffixes.
var numberUnits = strings.Fields(
	"% ‰ ° °C °F C K mm cm dm m km nm µm um μm in inch ft yd mi g kg mg t lb lbs oz s sec ms us µs ns min h hr hrs d days Hz kHz MHz GHz px " +
		"pixel pixels lx lux lm cd dB dBm V mV kV A mA W kW MW kWh Wh J kJ N Nm Pa kPa hPa bar mbar psi rpm fps deg rad m/s km/h kph mph l L ml mL B kB KB MB GB TB MP x € $ £ ¥ EUR USD GBP CHF JPY")

var currencies = strings.Fields("€ $ £ ¥ EUR USD GBP CHF JPY US$")

// numberText captures three parts of a string: a prefix of up to 4 characters; a number, with any sign, separators,
// exponent and parentheses; and a suffix of up to 8 characters.
var numberText = regexp.MustCompile(
	`^([^\d+\-.,()]{0,4}?)\s*([-+(]?[\d.,' ]*\d[.,]?(?:[eE][-+]?\d+)?[-)]?)\s*(\D{0,8})$`)

// Each character of typographicSigns has its equivalent at the same position in asciiSigns.
const (
	typographicSigns = "−–—０１２３４５６７８９．，＋’\u00a0\u202f\u2009"
	asciiSigns       = "---0123456789.,+'   "
)

var (
	// plainNumber has a decimal point, and commaNumber a decimal comma, if any. Neither has thousands separators.
	plainNumber = regexp.MustCompile(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$`)
	commaNumber = regexp.MustCompile(`^[-+]?(\d+,?\d*|,\d+)([eE][-+]?\d+)?$`)
	// grouped has, for each thousands separator, the pattern of a number that may use it.
	grouped = map[string]*regexp.Regexp{
		",": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}(,\d{3})+|\d+)(\.\d*)?$`),
		".": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}(\.\d{3})+|\d+)(,\d*)?$`),
		" ": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}( \d{3})+|\d+)([.,]\d*)?$`),
		"'": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}('\d{3})+|\d+)([.,]\d*)?$`),
	}
)

// numberParts has the parts of those strings of a sample that look like numbers. "€ (12)" has the prefix €,
// the body -12 and the suffix "".
type numberParts struct {
	bodies             []string
	prefixes, suffixes map[string]int // the number of strings with each
	needsNormalising   bool           // as in numberStyle
}

func splitNumbers(sample []valueCount) numberParts {
	parts := numberParts{prefixes: map[string]int{}, suffixes: map[string]int{}}
	for _, s := range sample {
		plain := toASCIISigns(s.Text)
		m := numberText.FindStringSubmatch(plain)
		if m == nil {
			continue
		}
		prefix, number, suffix := m[1], m[2], m[3]
		if suffix != "" && strings.HasSuffix(number, ".") { // a file name such as 0012.png
			continue
		}

		body := number
		if inner, ok := strings.CutPrefix(body, "("); ok && strings.HasSuffix(inner, ")") {
			body = "-" + strings.TrimSuffix(inner, ")")
		} else if inner, ok := strings.CutSuffix(body, "-"); ok {
			body = "-" + inner
		}
		parts.needsNormalising = parts.needsNormalising || body != number || plain != s.Text
		parts.prefixes[strings.TrimSpace(prefix)]++
		parts.suffixes[strings.TrimSpace(suffix)]++
		parts.bodies = append(parts.bodies, strings.TrimSpace(body))
	}
	return parts
}

// numberCandidates returns the candidates that parse a column as formatted numbers. sample has distinct strings of the
// column, and col the counts over all its rows.
func numberCandidates(sample []valueCount, col *columnScan, fileUsesComma bool) []candidate {
	parts := splitNumbers(sample)
	bodies := parts.bodies

	// Give up unless most of the sample consists of formatted numbers, or most of the column of plain ones. The sample
	// of a mixed column omits the plain numbers.
	if len(bodies) == 0 || (len(bodies)*2 <= len(sample) && col.numbers*2 <= col.nonNull) {
		return nil
	}

	// The style has the most frequent prefix and suffix, and the separators that fit the most bodies.
	style := numberStyle{
		needsNormalising: parts.needsNormalising,
		prefix:           mostFrequent(parts.prefixes),
		suffix:           mostFrequent(parts.suffixes),
	}

	if style.prefix != "" && !slices.Contains(currencies, style.prefix) {
		return nil // names such as cam1 and cam2
	}

	// Give up if bare numbers, which col.numbers counts, are mixed with numbers that have units, as in 5 and 5 km.
	if col.numbers > 0 && (style.prefix != "" || style.suffix != "") {
		return nil
	}

	// declaration.detail is the decimal sign that the user declared with --column: "comma", "point" or "".
	note := style.inferSeparators(bodies, fileUsesComma || col.declaration.detail == "comma", col)

	// If the column has both 2.000 and 1,5, the point separates thousands.
	if style.decimalComma && style.thousandsSeparator == "" && col.withPoint > 0 {
		style.thousandsSeparator = "."
	}

	candidates := []candidate{{kind: KindNumber, sql: style.sql(col.rawSQL), unit: style.prefix + style.suffix}}

	// Convert between units if the sample has several, or the user named one.
	if style.prefix == "" && style.suffix != "" {
		converted, ok := unitConversionCandidate(col.rawSQL, style, parts.suffixes, col)
		if ok && (len(parts.suffixes) > 1 || col.declaration.unit != "") {
			return []candidate{converted}
		}
		if ok { // a fallback, in case other rows have a unit that the sample lacks
			candidates = append(candidates, converted)
		}
	}

	// Choose the note. Numbers with incompatible units, or with an unknown unit, stay text unless the user opts in.
	// Several affixes count as units only if they recur, more than four times on average, among many distinct values.
	c := &candidates[0]
	unitCount := max(len(parts.prefixes), len(parts.suffixes))
	switch {
	case unitCount > 1 && unitCount*4 < len(bodies) && col.hasManyValues() && !col.isDeclared():
		c.needsDeclaration = true
		c.mixedUnits = true
		units := slices.Concat(lists.SortedKeys(parts.prefixes), lists.SortedKeys(parts.suffixes))
		c.note = fmt.Sprintf(
			"its values have units that cannot be converted into each other (%s), so they are kept as text; write them in one unit",
			joinNames(slices.DeleteFunc(units, func(unit string) bool { return unit == "" })))
	case style.suffix != "" && !slices.Contains(numberUnits, style.suffix) && dimensionOf(style.suffix) == nil:
		c.needsDeclaration = true
		c.note = fmt.Sprintf(
			"each value is a number followed by %q, and is read as text; --column %s=number reads the numbers",
			style.suffix, col.shellName())
	case note != "":
		c.note = note
	case c.unit != "":
		example := sample[0].Text
		number := strings.TrimPrefix(strings.TrimSuffix(toASCIISigns(example), style.suffix), style.prefix)
		c.note = fmt.Sprintf("%q is the number %s; its unit is left out", truncate(example), strings.TrimSpace(number))
	}

	return candidates
}

// toASCIISigns replaces typographic signs and digits with ASCII, and trims the string.
func toASCIISigns(s string) string {
	from := []rune(typographicSigns)
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if i := slices.Index(from, r); i >= 0 {
			return rune(asciiSigns[i])
		}
		return r
	}, s))
}

// mostFrequent returns the string with the highest count, and the first in sort order in a tie.
func mostFrequent(counts map[string]int) string {
	best := ""
	for s, n := range counts {
		if n > counts[best] || (n == counts[best] && s < best) {
			best = s
		}
	}
	return best
}

// inferSeparators sets the decimal and thousands separators to the notation that matches the most bodies. If several
// fit, it returns a note, and preferComma decides, which is set if the file or the user suggests decimal commas.
//
//	bodies      read as    with preferComma
//	1,5         1.5        the same
//	1,234.5     1234.5     the same
//	1.234,5     1234.5     the same
//	7,000       7000       7
//	7.000       7          7000
func (s *numberStyle) inferSeparators(bodies []string, preferComma bool, col *columnScan) (note string) {
	count := func(r *regexp.Regexp) int { return lists.Count(bodies, r.MatchString) }
	best := count(plainNumber)
	if n := count(commaNumber); n > best {
		best = n
		s.decimalComma = true
	}

	// One separator before exactly three digits is ambiguous. The first two cases settle that, and return a note.
	commaGroupedCount := count(grouped[","])
	firstWithPoint := slices.IndexFunc(bodies, func(b string) bool { return strings.Contains(b, ".") })
	switch {
	case preferComma && firstWithPoint >= 0 && count(pointGrouped) == len(bodies) && col.declaration.detail != "point":
		// Every point may separate thousands, as in 7.000 km, and the file has decimal commas: read 7000.
		s.decimalComma = true
		s.thousandsSeparator = "."
		return col.separatorNote(bodies[firstWithPoint], strings.ReplaceAll(bodies[firstWithPoint], ".", ""), "point")
	case s.decimalComma && commaGroupedCount == best && col.declaration.detail != "comma":
		// The commas fit as well as thousands separators as they do as decimal signs: 7,000 may mean seven or seven
		// thousand. The user's declaration decides, or else the file.
		first := bodies[slices.IndexFunc(bodies, func(b string) bool { return strings.Contains(b, ",") })]
		s.decimalComma = preferComma && col.declaration.detail != "point"
		if !s.decimalComma {
			s.thousandsSeparator = ","
		}

		readAs := strings.ReplaceAll(first, ",", "")
		alternative := "comma"
		if s.decimalComma {
			readAs = strings.ReplaceAll(first, ",", ".")
			alternative = "point"
		}
		return col.separatorNote(first, readAs, alternative)
	case commaGroupedCount > best:
		best = commaGroupedCount
		s.decimalComma = false
		s.thousandsSeparator = ","
	}

	// Try the other thousands separators. With a point the decimal sign is the comma, and otherwise whichever occurs.
	for _, group := range []string{".", " ", "'"} {
		if n := count(grouped[group]); n > best {
			best = n
			s.thousandsSeparator = group
			s.decimalComma = group == "." ||
				slices.ContainsFunc(bodies, func(b string) bool { return strings.Contains(b, ",") })
		}
	}
	return ""
}

// separatorNote says how an ambiguous number is read, unless the user has declared the decimal sign.
func (col *columnScan) separatorNote(text, readAs, alternative string) string {
	if col.declaration.detail != "" {
		return ""
	}
	return fmt.Sprintf("%q is read as %s; if that is wrong, use --column %s=number:%s",
		text, readAs, col.shellName(), alternative)
}

// sql returns the expression that parses a string in this style, NULL if it does not parse. Each step wraps the
// expression so far, and removes one feature of the style: typographic signs, the prefix, the suffix, accountants'
// negatives such as (12) and 12-, thousands separators, and the decimal comma.
func (s *numberStyle) sql(rawSQL string) string {
	expr := rawSQL
	if s.needsNormalising {
		expr = "trim(translate(" + expr + ", " + literal(typographicSigns) + ", " + literal(asciiSigns) + "))"
	}
	if s.prefix != "" {
		expr = fmt.Sprintf("CASE WHEN starts_with(%s, %s) THEN ltrim(substr(%[1]s, %[3]d)) END",
			expr, literal(s.prefix), len([]rune(s.prefix))+1)
	}
	if s.suffix != "" {
		expr = fmt.Sprintf("CASE WHEN ends_with(%s, %s) THEN rtrim(left(%[1]s, -%[3]d)) END",
			expr, literal(s.suffix), len([]rune(s.suffix)))
	}

	if s.needsNormalising {
		expr = `regexp_replace(regexp_replace(` + expr + `, '^\((.*)\)$', '-\1'), '^([^-].*)-$', '-\1')`
	}

	// A CASE without ELSE yields NULL, so a string with misplaced separators does not parse.
	if s.thousandsSeparator != "" {
		point := "[.]"
		if s.decimalComma {
			point = ","
		}
		expr = fmt.Sprintf("CASE WHEN regexp_full_match(%s, %s) THEN replace(%[1]s, %[3]s, '') END", expr,
			literal("[-+]?([0-9]{1,3}(["+s.thousandsSeparator+"][0-9]{3})+|[0-9]+)("+point+"[0-9]*)?"),
			literal(s.thousandsSeparator))
	}

	if s.decimalComma {
		expr = "replace(CASE WHEN NOT contains(" + expr + ", '.') THEN " + expr + " END, ',', '.')"
	}
	return "TRY_CAST(" + expr + " AS DOUBLE)"
}
