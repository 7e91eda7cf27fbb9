// Package period parses how long something is kept, such as a dataset version or a label request.
package period

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/internal/invalid"
	"hone/loop"
)

// Parse reads a duration such as 12h, 30d, 2w or 7 days, from a second to ten years. An empty text gives 0. field
// names the value in an error.
func Parse(field, text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return 0, nil
	}

	span, err := loop.ParseSpan(weeksAsDays(abbreviate(text)))
	if err != nil || span < time.Second || span > loop.MaxWithin {
		return 0, invalid.Errorf(field, "%.80q is not a period from a second to ten years", text).
			WithRemedy("write a number with its unit, such as 12h, 30d or 2w")
	}
	return span, nil
}

// abbreviate rewrites "7 days" as 7d, and returns any other text as it is.
func abbreviate(text string) string {
	words := strings.Fields(strings.ToLower(text))
	if len(words) != 2 || !slices.Contains([]string{"second", "minute", "hour", "day", "week"}, strings.TrimSuffix(words[1], "s")) {
		return text
	}
	return words[0] + words[1][:1]
}

// weeksAsDays rewrites 2w as 14d, and returns any other text as it is.
func weeksAsDays(text string) string {
	number, inWeeks := strings.CutSuffix(text, "w")
	weeks, err := strconv.ParseUint(number, 10, 16)
	if !inWeeks || err != nil {
		return text
	}
	return strconv.FormatUint(7*weeks, 10) + "d"
}
