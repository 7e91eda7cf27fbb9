package report

import (
	"net/url"
	"reflect"
	"strconv"

	"hone/internal/humanize"
)

// ratioText formats the ratio of a heat map cell.
func ratioText(c CoverageCell) string {
	switch {
	case c.Target == 0 && c.Samples == 0:
		return ""
	case c.Target == 0:
		return "∞"
	case c.Ratio >= 9.95:
		return strconv.FormatFloat(c.Ratio, 'f', 0, 64)
	}
	return strconv.FormatFloat(c.Ratio, 'f', 1, 64)
}

// pluralOf is [plural] for templates, whose signed integers have any size.
func pluralOf(n any, noun string) string {
	return humanize.Count(reflect.ValueOf(n).Int(), noun)
}

// webLink returns uri if it is an HTTP or HTTPS URL, and "" otherwise. Other user-supplied URIs are shown as text, not
// as links.
func webLink(uri string) string {
	u, err := url.Parse(uri)
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return ""
	}
	return uri
}
