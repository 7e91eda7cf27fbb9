// Package timestamps removes the time of a call from the names of its files. Many generators put it there, but the
// members of all samples need the same names.
package timestamps

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"hone/internal/lists"
)

var digits = regexp.MustCompile(`\d+`)

// timestamp matches a date with a time, such as 20261201_083015_123456 or 2026-12-01T08:30:15Z, or the seconds since
// 1970. Both may have a fraction. Its groups are the character before, the date, the seconds, and the character after.
var timestamp = regexp.MustCompile(`(^|\D)(?:(20\d\d[-_.]?\d\d[-_.]?\d\d)[-_.T ]?\d\d(?:[-_.:]?\d\d){1,2}|(\d{10}))` +
	`(?:[-_.]?(?:\d{9}|\d{6})|\.?\d{3})?Z?(\D|$)`)

// Remove removes the recent timestamps from a sample's paths, unless only they tell its files apart. An older
// timestamp belongs to an input, such as a photograph's name.
func Remove(paths []string, now time.Time) []string {
	const recent = 72 * time.Hour // allows for a long call in any time zone

	stripped := lists.Map(paths, func(path string) string {
		return timestamp.ReplaceAllStringFunc(path, func(match string) string {
			groups := timestamp.FindStringSubmatch(match)
			at, _ := time.Parse("20060102", strings.Join(digits.FindAllString(groups[2], -1), "")) // or else it is not recent
			if seconds, err := strconv.ParseInt(groups[3], 10, 64); err == nil {
				at = time.Unix(seconds, 0)
			}

			before := groups[1]
			after := groups[4]
			switch {
			case now.Sub(at).Abs() > recent:
				return match
			case before != "" && strings.Contains("_-", before) && after != "":
				return after
			}
			return before + after
		})
	})
	if len(lists.Set(stripped)) < len(paths) {
		return paths
	}
	return stripped
}

// Replacer replaces the names of the files that [Remove] has renamed, or is nil if there are none.
func Replacer(paths, renamed []string) *strings.Replacer {
	var pairs []string
	for i, path := range paths {
		if before, after := filepath.Base(path), filepath.Base(renamed[i]); before != after {
			pairs = append(pairs, before, after)
		}
	}
	if pairs == nil {
		return nil
	}
	return strings.NewReplacer(pairs...)
}
