package tablefile

import (
	"fmt"
	"maps"
	"regexp"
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

// The parts of dateLayouts. Each but weekdayPart has one capturing group.
const (
	// weekdayPart skips any leading word, such as "monday, ", but only if the date does not match without it.
	weekdayPart = `^(?:[\pL-]+\.?,? +)??`
	// dayPart allows an ordinal suffix, and yearPart the Russian abbreviation for "year".
	dayPart  = `(\d{1,2})(?:\.|st|nd|rd|th|er|º)?`
	yearPart = `(\d{4}|\d{2})(?: г\.?)?`
	// timePart is an optional time of day, after a T or a space, and perhaps a word for "at".
	timePart = `(?:(?:t|,? +(?:at |um |à )?)(\d.*))?$`
)

// dateLayoutTimeGroup is the number of the capturing group that holds the time of day, in every layout.
const dateLayoutTimeGroup = 4

// dateLayouts match dates in lower case. The numbers say which capturing groups hold the year, the month and the day.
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
// 4. Dez 2025, March 3rd, 2025. It uses the first layout that matches more than half of sample, the column's distinct
// strings. rawSQL is the SQL for the unparsed value.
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
			if format := clockFormat(m[dateLayoutTimeGroup]); format != "" {
				clocks = lists.AppendUnique(clocks, " "+format)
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
				part(layout.year), month, part(layout.day), part(dateLayoutTimeGroup), quotedWords(formats)),
		}
		if len(clocks) == 1 { // no date has a time of day
			c.sql += "::DATE"
		}
		return []candidate{c}
	}

	return nil
}
