package cmdutil

import (
	"fmt"
	"io"
	"math"
	"strings"

	"hone/internal/humanize"
	"hone/loop/evidence"
)

// OrEmpty makes a nil slice encode as [] in JSON.
func OrEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// lineWidth is the column at which prose is wrapped.
const lineWidth = 100

// Paragraph prints indented, word-wrapped text.
func Paragraph(w io.Writer, indent, text string) {
	line := indent
	for word := range strings.FieldsSeq(humanize.Printable(text)) {
		if len(line) > len(indent) && len(line)+1+len(word) > lineWidth {
			fmt.Fprintln(w, line)
			line = indent
		}
		if len(line) > len(indent) {
			line += " "
		}
		line += word
	}

	if len(line) > len(indent) {
		fmt.Fprintln(w, line)
	}
}

// Paragraphf is [Paragraph] with a formatted text.
func Paragraphf(w io.Writer, indent, format string, args ...any) {
	Paragraph(w, indent, fmt.Sprintf(format, args...))
}

// WriteLines prints each text on a line of its own, with control characters escaped.
func WriteLines(w io.Writer, texts []string) {
	for _, text := range texts {
		fmt.Fprintln(w, humanize.Printable(text))
	}
}

// Share formats a fraction as a percentage, or returns "" if x is nil.
func Share(x *float64) string {
	if x == nil {
		return ""
	}
	return humanize.Percent(*x)
}

// FormatRounded rounds x to an integer and formats it with thousands separators.
func FormatRounded(x float64) string { return humanize.Thousands(int64(math.Round(x))) }

// Points formats a difference of two shares in percentage points.
func Points(x float64) string {
	if math.Abs(x) < .0005 { // it rounds to zero, which needs no sign
		return "0.0 points"
	}
	return fmt.Sprintf("%+.1f points", 100*x)
}

// Gain formats a difference of failure rates as the gain in accuracy, with its interval. The gain is the negated
// difference, so the bounds change places.
func Gain(failureDiff evidence.Interval) string {
	return fmt.Sprintf("%s (%+.1f to %+.1f)",
		Points(-failureDiff.Expected), -100*failureDiff.Upper, -100*failureDiff.Lower)
}

// NewParagraph writes an empty line, and then text as a [Paragraph].
func NewParagraph(w io.Writer, text string) {
	fmt.Fprintln(w)
	Paragraph(w, "", text)
}

// WriteOptional writes format with the texts, separated by commas, as its one argument. Without any text it writes
// nothing.
func WriteOptional(w io.Writer, format string, texts ...string) {
	fmt.Fprint(w, humanize.Optional(format, humanize.List(texts)))
}
