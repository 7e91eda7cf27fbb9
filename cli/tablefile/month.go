//go:build duckdb_arrow && cgo

package tablefile

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// monthNames are the months in English, German, French, Spanish, Italian, Portuguese, Dutch,
// the Scandinavian languages, Polish, Turkish and Russian.
var monthNames = [12]string{
	"january januar jänner janvier enero gennaio janeiro januari stycznia styczeń ocak января январь",
	"february februar février fevrier febrero febbraio fevereiro februari lutego luty şubat февраля февраль",
	"march märz maerz mrz mars marzo março maart mrt marts marca marzec mart марта",
	"april avril abril aprile kwietnia kwiecień nisan апреля апрель",
	"may mai mayo maggio maio mei maj maja mayıs мая май",
	"june juni juin junio giugno junho czerwca czerwiec haziran июня июнь",
	"july juli juillet julio luglio julho lipca lipiec temmuz июля июль",
	"august août aout agosto augustus augusti sierpnia sierpień ağustos августа",
	"september septembre septiembre setiembre settembre setembro września wrzesień eylül сентября сентябрь",
	"october oktober octobre octubre ottobre outubro października październik ekim октября октябрь",
	"november novembre noviembre novembro listopada kasım ноября ноябрь",
	"december dezember décembre diciembre dicembre dezembro desember grudnia grudzień aralık декабря декабрь",
}

// months maps each name, and each unambiguous abbreviation of three letters or more, to its month.
var months = func() map[string]int {
	all := make(map[string]int)
	for i, names := range monthNames {
		for name := range strings.FieldsSeq(names) {
			for letters := []rune(name); len(letters) >= 3; letters = letters[:len(letters)-1] {
				if month, ok := all[string(letters)]; ok && month != i+1 {
					all[string(letters)] = 0 // ambiguous; deleted below
				} else {
					all[string(letters)] = i + 1
				}
			}
		}
	}

	maps.DeleteFunc(all, func(_ string, month int) bool { return month == 0 })
	return all
}()

const (
	weekdayPart = `^(?:[\pL-]+\.?,? +)??`
	dayPart     = `(\d{1,2})(?:\.|st|nd|rd|th|er|º)?`
	yearPart    = `(\d{4}|\d{2})(?: г\.?)?`
	timePart    = `(?:(?:t|,? +(?:at |um |à )?)(\d.*))?$`
)

// dateLayouts match dates in lower case. The numbers are the groups of year, month and day;
// the fourth group is the time.
var dateLayouts = []struct {
	pattern          *regexp.Regexp
	year, month, day int
}{
	// Monday, 3rd of March 2025
	{regexp.MustCompile(
		weekdayPart + dayPart + `[ /-]*(?:de |of )?(\pL{3,})\.?,?[ /-]*(?:del? )?` + yearPart + timePart), 3, 2, 1},
	// March 3rd, 2025
	{regexp.MustCompile(weekdayPart + `(\pL{3,})\.?[ /-]` + dayPart + `(?:, ?|[ /-])` + yearPart + timePart), 3, 1, 2},
	// 2025-Mar-03
	{regexp.MustCompile(`^(\d{4})[ /-](\pL{3,})\.?[ /-](\d{1,2})` + timePart), 1, 2, 3},
	// 2025年3月3日
	{regexp.MustCompile(`^(\d{4}) ?[年년] ?(\d{1,2}) ?[月월] ?(\d{1,2}) ?[日일]` + timePart), 1, 2, 3},
	// 3. 3. 2025
	{regexp.MustCompile(`^(\d{1,2})\. (\d{1,2})\. (\d{4})` + timePart), 3, 2, 1},
}

// namedMonthCandidates returns the candidate for dates that match one of dateLayouts, whose month is usually a word:
// 4. Dez 2025, March 3rd, 2025.
func namedMonthCandidates(rawSQL string, sample []valueCount) []candidate {
	for _, layout := range dateLayouts {
		matched := 0
		clocks := []string{""} // the strptime formats of the time of day; "" for dates without one
		for _, s := range sample {
			m := layout.pattern.FindStringSubmatch(strings.ToLower(s.Text))
			// The month must be a known name or start with a digit.
			if m == nil || (months[m[layout.month]] == 0 && m[layout.month][0] > '9') {
				continue
			}
			matched++
			if format := clockFormat(m[4]); format != "" && !slices.Contains(clocks, " "+format) {
				clocks = append(clocks, " "+format)
			}
		}

		if matched*2 <= len(sample) {
			continue
		}

		// The SQL extracts the parts with the same pattern, replaces a month's name by its number, and parses
		// "YEAR-MONTH-DAY TIME".
		part := func(group int) string {
			return fmt.Sprintf("regexp_extract(lower(%s), %s, %d)", rawSQL, literal(layout.pattern.String()), group)
		}
		names := lists.SortedKeys(months)
		numbers := lists.Map(names, func(name string) string { return fmt.Sprint(months[name]) })
		month := fmt.Sprintf("coalesce([%s][list_position([%s], %s)], %[3]s)",
			quotedWords(numbers), quotedWords(names), part(layout.month))
		var formats []string
		for _, clock := range clocks {
			formats = append(formats, "%y-%m-%d"+clock, "%Y-%m-%d"+clock)
		}

		c := candidate{
			kind: KindDate,
			sql: fmt.Sprintf("try_strptime(rtrim(%s || '-' || %s || '-' || %s || ' ' || %s), [%s])",
				part(layout.year), month, part(layout.day), part(4), quotedWords(formats)),
		}
		if len(clocks) == 1 {
			c.sql += "::DATE"
		}
		return []candidate{c}
	}

	return nil
}
