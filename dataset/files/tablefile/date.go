package tablefile

import (
	"fmt"
	"regexp"
	"strings"

	"hone/internal/lists"
)

// This file proposes candidates (see infer.go) for dates and times that are written in digits. It derives strptime
// formats from a sample of the column's strings: 31.12.2025 14:30 yields "%d.%m.%Y %H:%M". Dates with the names of
// months are in month.go.

var (
	// digitsDate has the groups: number, separator, number, separator, number, separator before the time, time.
	digitsDate = regexp.MustCompile(`^(\d{1,4})([-/.])(\d{1,2})([-/.])(\d{1,4})(?:([T ]|, ?)(.+))?$`)
	// clock has the groups: seconds, their fraction, AM or PM.
	clock = regexp.MustCompile(`^\d{1,2}:\d{2}(:\d{2}([.]\d+)?)?( ?[AaPp][Mm])?$`)
	zone  = regexp.MustCompile(`(Z|[-+]\d{2}(:?\d{2})?| UTC| GMT)$`)
)

// clockFormat returns the strptime format of a time of day, or "" if s is not one.
func clockFormat(s string) string {
	m := clock.FindStringSubmatch(s)
	if m == nil {
		return ""
	}

	meridiem := m[3] // AM or PM, with any space before it
	format := "%H:%M"
	if meridiem != "" {
		format = "%I:%M"
	}
	if m[1] != "" { // seconds
		format += ":%S"
	}
	if m[2] != "" { // a fraction of a second
		format += ".%f"
	}
	if strings.HasPrefix(meridiem, " ") {
		format += " "
	}
	if meridiem != "" {
		format += "%p"
	}
	return format
}

// dateFormats accumulates the date formats found in a sample.
type dateFormats struct {
	orders       map[string][]string // strptime formats by field order: dmy, mdy, ymd
	matched      int                 // the number of strings that look like dates
	iso          bool                // year-month-day, which DuckDB parses natively
	hasZone      bool
	hasTime      bool
	maybeVersion bool // dotted with a two-digit year, as in 12.04.10
}

func (d *dateFormats) add(order, format string) {
	d.orders[order] = lists.AppendUnique(d.orders[order], format)
}

// observe records the formats that one string matches.
func (d *dateFormats) observe(s string) {
	m := digitsDate.FindStringSubmatch(s)
	if m == nil || m[2] != m[4] { // both separators must be the same
		return
	}

	timeFormat := "" // the strptime format of the time of day, if there is one
	if timeText := m[7]; timeText != "" {
		d.hasTime = true
		withoutZone := zone.ReplaceAllString(timeText, "")
		d.hasZone = d.hasZone || withoutZone != timeText
		timeFormat = clockFormat(strings.TrimSpace(withoutZone))
		if timeFormat == "" {
			return
		}
		timeFormat = m[6] + timeFormat // with the separator between date and time
	}

	// The lengths of the first and last numbers tell where the year may be. Day and month are not told apart here:
	// both orders are recorded.
	firstDigits := len(m[1])
	lastDigits := len(m[5])
	sep := m[2]
	switch {
	case firstDigits == 4 && lastDigits <= 2:
		d.iso = d.iso || sep == "-"
		d.add("ymd", "%Y"+sep+"%m"+sep+"%d"+timeFormat)
	case firstDigits <= 2 && (lastDigits == 4 || lastDigits == 2):
		year := "%Y"
		if lastDigits == 2 {
			year = "%y"
			if sep == "." && (firstDigits < 2 || len(m[3]) < 2) {
				return // 12.4.10 is a version
			}
			d.maybeVersion = d.maybeVersion || sep == "."
			if sep == "-" {
				d.add("ymd", "%y-%m-%d"+timeFormat)
			}
		}

		d.add("dmy", "%d"+sep+"%m"+sep+year+timeFormat)
		if sep != "." { // a date with dots is never read month first
			d.add("mdy", "%m"+sep+"%d"+sep+year+timeFormat)
		}
	default:
		return
	}
	d.matched++
}

// dateCandidates returns the candidates that parse the sample as dates.
func dateCandidates(sample []valueCount, col *columnScan) []candidate {
	rawSQL := col.rawSQL

	// A column of plain numbers holds dates only if the user says so.
	if col.declaration.kind == "date" && col.numbers == col.nonNull {
		return serialDateCandidates(col)
	}

	seen := dateFormats{orders: make(map[string][]string)}
	for _, s := range sample {
		seen.observe(s.Text)
	}

	// Unless most of the sample is dates in digits, try dates with the names of months.
	if seen.matched*2 <= len(sample) {
		return namedMonthCandidates(rawSQL, sample)
	}

	// The user may have declared the order, as in --column NAME=date:dmy. A column of ISO dates needs no format.
	allowsOrder := func(order string) bool { return col.declaration.detail == "" || col.declaration.detail == order }
	if seen.iso && seen.orders["dmy"] == nil && allowsOrder("ymd") {
		return []candidate{seen.isoCandidate(rawSQL)}
	}

	// Propose each order of day, month and year that was seen. The caller finds out which of them parse all rows. The
	// formats have no time zone, so only ISO dates may have one.
	var candidates []candidate
	for _, order := range []string{"dmy", "mdy", "ymd"} {
		formats := seen.orders[order]
		if formats == nil || !allowsOrder(order) || seen.hasZone {
			continue
		}

		c := candidate{kind: KindDate, sql: "try_strptime(" + rawSQL + ", [" + quotedWords(formats) + "])"}
		if !seen.hasTime {
			c.sql += "::DATE"
		}

		if order != "ymd" && digitsDate.MatchString(sample[0].Text) {
			first := map[string]string{"dmy": "day", "mdy": "month"}[order]
			c.note = fmt.Sprintf("its dates begin with the %s (%q)", first, truncate(sample[0].Text))
			if seen.maybeVersion {
				c.note += fmt.Sprintf("; if they are not dates, use --column %s=text", col.shellName())
			}
		}
		candidates = append(candidates, c)
	}

	return candidates
}

// isoCandidate returns the candidate that parses ISO 8601 dates.
func (d *dateFormats) isoCandidate(rawSQL string) candidate {
	c := candidate{kind: KindDate}

	// Only text that starts with a four-digit year is cast.
	guarded := "CASE WHEN " + rawSQL + " >= '1000' AND substr(" + rawSQL +
		", 5, 1) IN ('-', '/') THEN " + rawSQL + " END"
	switch {
	case d.hasZone:
		c.sql = "TRY_CAST(" + guarded + " AS TIMESTAMPTZ)"
		c.note = "its times are converted to UTC"
	case d.hasTime:
		c.sql = "TRY_CAST(" + guarded + " AS TIMESTAMP)"
	default:
		c.sql = "TRY_CAST(" + guarded + " AS DATE)"
	}
	return c
}

// serialDateCandidates returns the candidate that reads numbers as dates: spreadsheet serial days, or Unix seconds or
// milliseconds. The column's largest number tells which: 1e5 days reach the year 2173, and 1e11 seconds the year 5138.
func serialDateCandidates(col *columnScan) []candidate {
	number := "TRY_CAST(" + col.rawSQL + " AS DOUBLE)"
	c := candidate{kind: KindDate}
	switch {
	case col.high < 1e5: // days since the epoch of spreadsheets
		c.sql = "(TIMESTAMP '1899-12-30' + to_seconds(round(" + number + " * 86400)))"
		if col.integers == col.nonNull {
			c.sql += "::DATE"
		}
	case col.high < 1e11: // seconds; make_timestamp takes microseconds
		c.sql = "make_timestamp((" + number + " * 1000000)::BIGINT)"
	default:
		c.sql = "make_timestamp((" + number + " * 1000)::BIGINT)"
	}
	return []candidate{c}
}

// timeCandidates returns the candidates that parse the sample as times of day.
func timeCandidates(rawSQL string, sample []valueCount) []candidate {
	var formats []string
	matched := 0
	for _, s := range sample {
		if f := clockFormat(s.Text); f != "" {
			matched++
			formats = lists.AppendUnique(formats, f)
		}
	}

	if matched*2 <= len(sample) {
		return nil
	}
	return []candidate{{kind: KindTime, sql: "try_strptime(" + rawSQL + ", [" + quotedWords(formats) + "])::TIME"}}
}
