package files

import (
	"path"
	"regexp"
	"strings"
	"time"

	"hone/internal/humanize"
)

// This file reads days and sites from the paths in a camera's folder.

// firstPlausibleDay is later than the days at which most clocks begin after a reset, such as those of 1970 and 2000.
const firstPlausibleDay = "2010-01-01"

// datePattern matches dates such as 2026-12-01, 2026/12/01, 20261201 and 20261201081500. Its groups are:
//
//	1     two numbers before the year, which may be a day and a month
//	2     the whole date
//	3-7   the year, a separator, the month, a separator and the day
var datePattern = regexp.MustCompile(
	`(?:^|\D)(\d\d?[-_.]\d\d?[-_.])?(((?:19|20)\d\d)([-_./]?)(\d\d)([-_./]?)(\d\d)(?:[0-2]\d[0-5]\d[0-5]\d(?:\d{3})?)?)(?:\D|$)`)

// pathDate is what a path says about its day.
type pathDate struct {
	// day is "" if the path has no possible date.
	day string
	// isCertain is set if a file's name or a folder's whole name has the date, and no other such name contradicts it. A
	// folder such as south_2024-03-12 may be named after the day on which its camera was put up.
	isCertain bool
}

// dateIn reads the dates in a path. It ignores those after lastDay. A folder's path ends with a slash.
func dateIn(name, lastDay string) pathDate {
	var certain, latest string
	isContradicted := false
	for offset := 0; ; {
		at := datePattern.FindStringSubmatchIndex(name[offset:])
		if at == nil {
			break
		}
		group := func(n int) string { return name[offset:][max(0, at[2*n]):max(0, at[2*n+1])] }
		day := group(3) + "-" + group(5) + "-" + group(7)
		isDate := isYearFirst(group(1), group(4), group(6)) && isPossible(day, lastDay)
		before := name[:offset+at[4]]
		offset += at[5]
		if !isDate {
			continue
		}

		latest = max(latest, day)
		isWholeFolder := (before == "" || strings.HasSuffix(before, "/")) && strings.HasPrefix(name[offset:], "/")
		if isWholeFolder || !strings.Contains(name[offset:], "/") {
			isContradicted = isContradicted || (certain != "" && certain != day)
			certain = day
		}
	}

	if certain == "" || isContradicted {
		return pathDate{day: latest}
	}
	return pathDate{day: certain, isCertain: true}
}

// isYearFirst tells a date from a year with an hour and a minute, as in 14-06-2025_08.15 and 14_06_2025_08_15.
func isYearFirst(numbersBefore, afterYear, afterMonth string) bool {
	separators := strings.Map(withoutDigit, numbersBefore)
	followsDayAndMonth := len(separators) == 2 && separators[0] == separators[1] && afterYear != ""
	return !followsDayAndMonth && (afterYear == afterMonth || afterYear == "/" || afterMonth == "/")
}

func withoutDigit(r rune) rune {
	if '0' <= r && r <= '9' {
		return -1
	}
	return r
}

func isPossible(day, lastDay string) bool {
	_, err := time.Parse(time.DateOnly, day)
	return err == nil && firstPlausibleDay <= day && day <= lastDay
}

const monthName = `(?i:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:tember)?|` +
	`oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)`

var (
	// anyDate matches a date in any order, with its time, or a year with its month or week.
	anyDate = regexp.MustCompile(`(?:^|[-_. =])(?:(?:19|20)\d\d[-_.]?\d\d[-_.]?\d\d|\d\d?[-_. ]?(?:\d\d?|` + monthName +
		`)[-_. ]?(?:19|20)\d\d|` + monthName + `[-_. ]?\d\d?,?[-_. ](?:19|20)\d\d|` +
		`\d\d[-_.]\d\d[-_.]\d\d)(?:[-_. T]?\d\d(?:[-_.:]?\d\d){0,2})?(?:$|[-_. ])` +
		`|^(?:19|20)\d\d(?:[-_.]?W?\d\d)?$`)
	// timePart matches the name of a folder that divides a year or a day.
	timePart = regexp.MustCompile(`^(?:\d|\d\dh?(?:[-_.:]?\d\d){0,2}|` + monthName + `)$`)
)

// maxSiteBytes limits a site's name.
const maxSiteBytes = 200

// siteOf returns the site of a folder's photographs, or "". That is its path up to the first date, or else the first
// folder that is named after no time.
func siteOf(dir string) string {
	var names []string
	isAfterDate := false
	for name := range strings.SplitSeq(dir, "/") {
		hasDate := anyDate.MatchString(name)
		isAfterDate = isAfterDate || hasDate
		if _, value, _ := strings.Cut(name, "="); anyDate.MatchString(value) { // as in date=2026-12-01
			name = value
		}
		name = strings.Trim(anyDate.ReplaceAllString(name, "_"), "-_. =")
		if name != "" && (!isAfterDate || !timePart.MatchString(name)) {
			names = append(names, name)
		}
		if isAfterDate && len(names) > 0 {
			break
		}
	}

	if !isAfterDate {
		names = names[:min(1, len(names))]
	}
	return humanize.Clip(strings.ToValidUTF8(path.Join(names...), "?"), maxSiteBytes)
}
