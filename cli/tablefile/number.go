//go:build duckdb_arrow && cgo

package tablefile

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
)

// numberStyle is a locale- or unit-specific number format.
type numberStyle struct {
	// comma is set if the decimal separator is a comma; group is the thousands separator.
	comma bool
	group string
	// before and behind are the prefix and suffix of each number, such as € and km.
	before, behind string
	// odd is set if numbers need normalising: a trailing minus, parentheses for negatives, or full-width characters.
	odd bool
}

// numberUnits are the recognised unit suffixes.
var numberUnits = strings.Fields("% ‰ ° °C °F C K mm cm dm m km nm µm um μm in inch ft yd mi g kg mg t lb lbs oz s sec ms us µs ns min h hr hrs d days Hz kHz MHz GHz px " +
	"pixel pixels lx lux lm cd dB dBm V mV kV A mA W kW MW kWh Wh J kJ N Nm Pa kPa hPa bar mbar psi rpm fps deg rad m/s km/h kph mph l L ml mL B kB KB MB GB TB MP x € $ £ ¥ EUR USD GBP CHF JPY")

var currencies = strings.Fields("€ $ £ ¥ EUR USD GBP CHF JPY US$")

// numberText splits a string into prefix, number and suffix.
var numberText = regexp.MustCompile(`^([^\d+\-.,()]{0,4}?)\s*([-+(]?[\d.,' ]*\d[.,]?(?:[eE][-+]?\d+)?[-)]?)\s*(\D{0,8})$`)

// asciiSigns has typographic characters and, at the same positions, their ASCII equivalents.
var asciiSigns = [2]string{"−–—０１２３４５６７８９．，＋’\u00a0\u202f\u2009", "---0123456789.,+'   "}

var (
	plainNumber = regexp.MustCompile(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$`)
	commaNumber = regexp.MustCompile(`^[-+]?(\d+,?\d*|,\d+)([eE][-+]?\d+)?$`)
	grouped     = map[string]*regexp.Regexp{
		",": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}(,\d{3})+|\d+)(\.\d*)?$`),
		".": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}(\.\d{3})+|\d+)(,\d*)?$`),
		" ": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}( \d{3})+|\d+)([.,]\d*)?$`),
		"'": regexp.MustCompile(`^[-+]?([1-9]\d{0,2}('\d{3})+|\d+)([.,]\d*)?$`),
	}
)

// numbersIn returns the choices that parse the sample as formatted numbers.
func numbersIn(known string, sample []phrase, l *columnScan, comma bool) []choice {
	var bodies []string
	odd := false
	before, behind := map[string]int{}, map[string]int{}
	for _, s := range sample {
		plain := toASCIISigns(s.text)
		m := numberText.FindStringSubmatch(plain)
		if m == nil || m[3] != "" && strings.HasSuffix(m[2], ".") { // 0012.png
			continue
		}
		body := m[2]
		if inner, ok := strings.CutPrefix(body, "("); ok && strings.HasSuffix(inner, ")") {
			body = "-" + strings.TrimSuffix(inner, ")")
		} else if inner, ok := strings.CutSuffix(body, "-"); ok {
			body = "-" + inner
		}
		odd = odd || body != m[2] || plain != s.text
		before[strings.TrimSpace(m[1])]++
		behind[strings.TrimSpace(m[3])]++
		bodies = append(bodies, strings.TrimSpace(body))
	}
	if len(bodies) == 0 || len(bodies)*2 <= len(sample) && l.numbers*2 <= l.known {
		return nil
	}
	style := numberStyle{odd: odd, before: mostly(before), behind: mostly(behind)}
	strange := ""
	if style.before != "" && !slices.Contains(currencies, style.before) {
		return nil // cam1, cam2: names
	}
	if style.behind != "" && !slices.Contains(numberUnits, style.behind) && dimensionOf(style.behind) == nil {
		strange = style.behind
	}
	if l.numbers > 0 && (style.before != "" || style.behind != "") { // 5 and 5 km
		return nil
	}
	note := style.decimals(bodies, comma || l.said.detail == "comma", l)
	if style.comma && style.group == "" && l.pointed > 0 { // 2.000 beside 1,5
		style.group = "."
	}
	c := choice{kind: KindNumber, sql: style.sql(known), unit: style.before + style.behind}
	choices := []choice{c}
	if style.before == "" && style.behind != "" {
		if c, ok := converted(known, style, behind, l); ok && (len(behind) > 1 || l.said.unit != "") {
			return []choice{c}
		} else if ok { // for a unit that the sample lacks
			choices = append(choices, c)
		}
	}
	switch {
	case (len(before) > 1 || len(behind) > 1) && l.distinct > 3*fewLevels && l.said.kind == "" && max(len(before), len(behind))*4 < len(bodies):
		c.doubtful, c.mixed = true, true
		units := slices.Concat(slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(behind)))
		c.decided = fmt.Sprintf("its values have units that cannot be converted into each other (%s), so they are kept as text; write them in one unit",
			list(slices.DeleteFunc(units, func(unit string) bool { return unit == "" })))
	case strange != "":
		c.doubtful = true
		c.decided = fmt.Sprintf("each value is a number followed by %q, and is read as text; --column %s=number reads the numbers", strange, humanize.ShellWord(l.Name))
	case note != "":
		c.decided = note
	case c.unit != "":
		c.decided = fmt.Sprintf("%q is the number %s; its unit is left out", clip(sample[0].text), strings.TrimSpace(strings.TrimPrefix(strings.TrimSuffix(toASCIISigns(sample[0].text), style.behind), style.before)))
	}
	choices[0] = c
	return choices
}

// toASCIISigns replaces typographic signs and digits with ASCII, and trims the string.
func toASCIISigns(s string) string {
	from, to := []rune(asciiSigns[0]), []rune(asciiSigns[1])
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if i := slices.Index(from, r); i >= 0 {
			return to[i]
		}
		return r
	}, s))
}

func mostly(counts map[string]int) string {
	best := ""
	for s, n := range counts {
		if n > counts[best] || n == counts[best] && s < best {
			best = s
		}
	}
	return best
}

// decimals infers the decimal and thousands separators, and returns a note if they are ambiguous.
func (s *numberStyle) decimals(bodies []string, comma bool, l *columnScan) (note string) {
	count := func(r *regexp.Regexp) int { return matching(r, bodies) }
	best := count(plainNumber)
	if n := count(commaNumber); n > best {
		best, s.comma = n, true
	}
	thousands := count(grouped[","])
	dotted := slices.IndexFunc(bodies, func(b string) bool { return strings.Contains(b, ".") })
	switch {
	case comma && dotted >= 0 && count(pointGrouped) == len(bodies) && l.said.detail != "point":
		// 7.000 km in a file with decimal commas.
		s.comma, s.group = true, "."
		if l.said.detail == "" {
			note = fmt.Sprintf("%q is read as %s; if that is wrong, use --column %s=number:point", bodies[dotted], strings.ReplaceAll(bodies[dotted], ".", ""), humanize.ShellWord(l.Name))
		}
		return note
	case s.comma && thousands == best && l.said.detail != "comma":
		// 7,000 may mean seven or seven thousand.
		first := bodies[slices.IndexFunc(bodies, func(b string) bool { return strings.Contains(b, ",") })]
		comma = comma && l.said.detail != "point"
		if s.comma = comma; !comma {
			s.group = ","
		}
		meant, other := strings.ReplaceAll(first, ",", ""), "comma"
		if comma {
			meant, other = strings.ReplaceAll(first, ",", "."), "point"
		}
		if l.said.detail == "" {
			note = fmt.Sprintf("%q is read as %s; if that is wrong, use --column %s=number:%s", first, meant, humanize.ShellWord(l.Name), other)
		}
		return note
	case thousands > best:
		best, s.comma, s.group = thousands, false, ","
	}
	for _, group := range []string{".", " ", "'"} {
		if n := count(grouped[group]); n > best {
			best, s.group = n, group
			s.comma = group == "." || slices.ContainsFunc(bodies, func(b string) bool { return strings.Contains(b, ",") })
		}
	}
	return ""
}

// sql returns the expression that parses a string in this style, NULL if it does not parse.
func (s *numberStyle) sql(known string) string {
	x := known
	if s.odd {
		x = "trim(translate(" + x + ", " + literal(asciiSigns[0]) + ", " + literal(asciiSigns[1]) + "))"
	}
	if s.before != "" {
		x = fmt.Sprintf("CASE WHEN starts_with(%s, %s) THEN ltrim(substr(%[1]s, %[3]d)) END", x, literal(s.before), len([]rune(s.before))+1)
	}
	if s.behind != "" {
		x = fmt.Sprintf("CASE WHEN ends_with(%s, %s) THEN rtrim(left(%[1]s, -%[3]d)) END", x, literal(s.behind), len([]rune(s.behind)))
	}
	if s.odd {
		x = `regexp_replace(regexp_replace(` + x + `, '^\((.*)\)$', '-\1'), '^([^-].*)-$', '-\1')`
	}
	if s.group != "" {
		point := "[.]"
		if s.comma {
			point = ","
		}
		x = fmt.Sprintf("CASE WHEN regexp_full_match(%s, %s) THEN replace(%[1]s, %[3]s, '') END", x,
			literal("[-+]?([0-9]{1,3}(["+s.group+"][0-9]{3})+|[0-9]+)("+point+"[0-9]*)?"), literal(s.group))
	}
	if s.comma {
		x = "replace(CASE WHEN NOT contains(" + x + ", '.') THEN " + x + " END, ',', '.')"
	}
	return "TRY_CAST(" + x + " AS DOUBLE)"
}
