package humanize

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	gohumanize "github.com/dustin/go-humanize"
)

// Thousands formats 12345 as 12,345.
func Thousands[T int | int64 | uint64](n T) string { return gohumanize.Comma(int64(n)) }

// Plural returns the form of a regular noun that follows the number n.
func Plural[T int | int64 | uint64 | float64](n T, noun string) string {
	if n == 1 {
		return noun
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok && strings.TrimRight(stem, "aeiou") == stem {
		return stem + "ies"
	}
	return noun + "s"
}

// IsOrAre returns the verb for a count.
func IsOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// Optional formats value, or returns "" if it is empty or zero. It is for the parts of a text that may be absent.
func Optional[T comparable](format string, value T) string {
	if value == *new(T) {
		return ""
	}
	return fmt.Sprintf(format, value)
}

// Abbreviate returns the first limit items, followed by "and N more" if there are others.
func Abbreviate(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(items[:limit:limit], fmt.Sprintf("and %d more", len(items)-limit))
}

// Clip returns at most the first limit bytes of s, as valid UTF-8: a character that the cut splits is dropped.
func Clip(s string, limit int) string { return strings.ToValidUTF8(s[:min(len(s), limit)], "") }

// Truncate returns s if it has at most limit bytes, and otherwise the result of [Clip] followed by ellipsis.
func Truncate(s string, limit int, ellipsis string) string {
	if len(s) <= limit {
		return s
	}
	return Clip(s, limit) + ellipsis
}

// Percent formats a fraction as a percentage: three significant digits from 1% up, two below. A fraction
// below 1 is not rounded up to 100%, unless it differs from 1 only by floating-point error.
func Percent(x float64) string {
	switch p := 100 * x; {
	case p > 99.9 && p < 100-1e-9:
		return "99.9%"
	case p == 0 || p >= 9.995: // 1 - 0.9 is just below 0.1
		return fmt.Sprintf("%.1f", p) + "%"
	case p >= 0.995:
		return fmt.Sprintf("%.2f", p) + "%"
	default:
		return fmt.Sprintf("%.2g", p) + "%"
	}
}

// Seconds formats generator time, or another duration that is given in seconds.
func Seconds(x float64) string {
	switch {
	case x >= 2*3600:
		return fmt.Sprintf("%.1f", x/3600) + " h"
	case x >= 120:
		return fmt.Sprintf("%.1f", x/60) + " min"
	case x >= 1:
		return fmt.Sprintf("%.1f", x) + " s"
	}
	return fmt.Sprintf("%.0f", 1000*x) + " ms"
}

// CampaignState returns the word for a campaign's state, given the API's fields state and halt. A running campaign that
// cannot proceed is stalled.
func CampaignState(state, halt string) string {
	if state == "running" && halt != "" {
		return "stalled"
	}
	return state
}

// FailureRate formats the failure rate of a round's evidence. It returns "" for 0, which is what a round stores if its
// strategy does not read outcomes.
func FailureRate(x float64) string {
	if x == 0 {
		return ""
	}
	return Percent(x)
}

// Size formats a byte count in binary units, with three digits, such as 1.50 MiB.
func Size(bytes int64) string {
	if bytes < gohumanize.KiByte {
		return fmt.Sprintf("%d bytes", bytes)
	}
	return gohumanize.IBytesN(uint64(bytes), 3)
}

// Printable puts s on one line and strips control characters, so that untrusted text cannot pass for this program's own
// output.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n' || r == '\t':
			return ' '
		case r < 0x20 || (r >= 0x7f && r < 0xa0):
			return -1
		}
		return r
	}, s)
}

// ShellQuote returns Printable(s), quoted for a POSIX shell if necessary.
func ShellQuote(s string) string {
	s = Printable(s)
	plain := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') ||
			(r >= '0' && r <= '9') || strings.ContainsRune("_-.,/=", r)
	}
	if s != "" && !strings.ContainsFunc(s, func(r rune) bool { return !plain(r) }) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// UTC formats a server timestamp to the second. It uses UTC, marked by Z, like the dates in documents and in all
// server messages.
func UTC(at string) string {
	t, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return at
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

// ParseShare reads a share such as 10% or 0.1. The caller checks its range.
func ParseShare(text string) (float64, error) {
	number, isPercentage := strings.CutSuffix(strings.TrimSpace(text), "%")
	share, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if isPercentage {
		share /= 100
	}
	return share, err
}

// Edge formats a bin edge. Package spec builds the names of bins from it, so the format must not change.
func Edge(v float64) string {
	size := math.Abs(v)
	if size != 0 && (size < 1e-6 || size >= 1e15) {
		return strconv.FormatFloat(v, 'g', -1, 64)
	}
	return Decimal(v)
}

// List separates items with commas.
func List(items []string) string { return strings.Join(items, ", ") }

// Decimal formats x without an exponent, with the fewest digits that identify it.
func Decimal(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// Count returns a number and its noun, as in "1 sample" and "1,200 samples".
func Count[T int | int64 | uint64](n T, noun string) string {
	return Thousands(n) + " " + Plural(n, noun)
}
