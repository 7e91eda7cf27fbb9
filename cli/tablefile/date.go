//go:build duckdb_arrow && cgo

package tablefile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
)

var (
	digitsDate = regexp.MustCompile(`^(\d{1,4})([-/.])(\d{1,2})([-/.])(\d{1,4})(?:([T ]|, ?)(.+))?$`)
	clock      = regexp.MustCompile(`^\d{1,2}:\d{2}(:\d{2}([.]\d+)?)?( ?[AaPp][Mm])?$`)
	zone       = regexp.MustCompile(`(Z|[-+]\d{2}(:?\d{2})?| UTC| GMT)$`)
)

// clockFormat returns the strptime format of a time of day, or "" if s is not one.
func clockFormat(s string) string {
	m := clock.FindStringSubmatch(s)
	if m == nil {
		return ""
	}
	format := "%H:%M"
	if m[3] != "" {
		format = "%I:%M"
	}
	if m[1] != "" {
		format += ":%S"
	}
	if m[2] != "" {
		format += ".%f"
	}
	if strings.HasPrefix(m[3], " ") {
		format += " "
	}
	if m[3] != "" {
		format += "%p"
	}
	return format
}

// dateShape accumulates the date formats found in a sample.
type dateShape struct {
	orders  map[string][]string // strptime formats by field order: dmy, mdy, ymd
	matched int
	iso     bool // year-month-day, which DuckDB parses natively
	zoned   bool
	clocked bool
	short   bool // dotted with a two-digit year, so possibly a version number
}

func (d *dateShape) add(order, format string) {
	if !slices.Contains(d.orders[order], format) {
		d.orders[order] = append(d.orders[order], format)
	}
}

// see records the formats that one string matches.
func (d *dateShape) see(s string) {
	if m := digitsDate.FindStringSubmatch(s); m != nil && m[2] == m[4] {
		at := "" // the time
		if m[7] != "" {
			d.clocked = true
			at = zone.ReplaceAllString(m[7], "")
			d.zoned = d.zoned || at != m[7]
			if at = clockFormat(strings.TrimSpace(at)); at == "" {
				return
			}
			at = m[6] + at
		}
		sep := m[2]
		switch {
		case len(m[1]) == 4 && len(m[5]) <= 2:
			d.iso = d.iso || sep == "-"
			d.add("ymd", "%Y"+sep+"%m"+sep+"%d"+at)
		case len(m[1]) <= 2 && (len(m[5]) == 4 || len(m[5]) == 2):
			year := "%Y"
			if len(m[5]) == 2 {
				year = "%y"
				if sep == "." && (len(m[1]) < 2 || len(m[3]) < 2) {
					return // 12.4.10 is a version
				}
				d.short = d.short || sep == "."
				if sep == "-" {
					d.add("ymd", "%y-%m-%d"+at)
				}
			}
			d.add("dmy", "%d"+sep+"%m"+sep+year+at)
			if sep != "." {
				d.add("mdy", "%m"+sep+"%d"+sep+year+at)
			}
		default:
			return
		}
		d.matched++
	}
}

// dates returns the choices that parse the sample as dates.
func dates(known string, sample []phrase, l *columnScan) []choice {
	if l.said.kind == "date" && l.numbers == l.known {
		return serials(known, l)
	}
	d := dateShape{orders: make(map[string][]string)}
	for _, s := range sample {
		d.see(s.text)
	}
	if d.matched*2 <= len(sample) {
		return namedDates(known, sample)
	}
	if d.iso && d.orders["dmy"] == nil && (l.said.detail == "" || l.said.detail == "ymd") {
		return []choice{d.standard(known)}
	}
	var choices []choice
	for _, order := range []string{"dmy", "mdy", "ymd"} {
		formats := d.orders[order]
		if formats == nil || l.said.detail != "" && l.said.detail != order || d.zoned {
			continue
		}
		quoted := quotedWords(formats)
		c := choice{kind: KindDate, sql: "try_strptime(" + known + ", [" + quoted + "])"}
		if !d.clocked {
			c.sql += "::DATE"
		}
		if order != "ymd" && len(sample) > 0 && digitsDate.MatchString(sample[0].text) {
			first := map[string]string{"dmy": "day", "mdy": "month"}[order]
			c.decided = fmt.Sprintf("its dates begin with the %s (%q)", first, clip(sample[0].text))
			if d.short {
				c.decided += fmt.Sprintf("; if they are not dates, use --column %s=text", humanize.ShellWord(l.Name))
			}
		}
		choices = append(choices, c)
	}
	return choices
}

// standard returns the choice that parses ISO 8601 dates.
func (d *dateShape) standard(known string) choice {
	c := choice{kind: KindDate}
	guarded := "CASE WHEN " + known + " >= '1000' AND substr(" + known + ", 5, 1) IN ('-', '/') THEN " + known + " END"
	switch {
	case d.zoned:
		c.sql = "TRY_CAST(" + guarded + " AS TIMESTAMPTZ)"
		c.decided = "its times are converted to UTC"
	case d.clocked:
		c.sql = "TRY_CAST(" + guarded + " AS TIMESTAMP)"
	default:
		c.sql = "TRY_CAST(" + guarded + " AS DATE)"
	}
	return c
}

// serials returns the choice that reads numbers as dates: spreadsheet serial days, or Unix seconds or milliseconds.
func serials(known string, l *columnScan) []choice {
	number := "TRY_CAST(" + known + " AS DOUBLE)"
	c := choice{kind: KindDate}
	switch {
	case l.most < 1e5:
		c.sql = "(TIMESTAMP '1899-12-30' + to_seconds(round(" + number + " * 86400)))"
		if l.whole == l.known {
			c.sql += "::DATE"
		}
	case l.most < 1e11:
		c.sql = "make_timestamp((" + number + " * 1000000)::BIGINT)"
	default:
		c.sql = "make_timestamp((" + number + " * 1000)::BIGINT)"
	}
	return []choice{c}
}

// times returns the choices that parse the sample as times of day.
func times(known string, sample []phrase) []choice {
	var formats []string
	matched := 0
	for _, s := range sample {
		if f := clockFormat(s.text); f != "" {
			matched++
			if !slices.Contains(formats, f) {
				formats = append(formats, f)
			}
		}
	}
	if matched*2 <= len(sample) || matched == 0 {
		return nil
	}
	return []choice{{kind: KindTime, sql: "try_strptime(" + known + ", [" + quotedWords(formats) + "])::TIME"}}
}
