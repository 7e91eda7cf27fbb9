package cmdutil

import (
	"fmt"
	"io"

	"hone/api"
	"hone/internal/humanize"
	"hone/loop"
)

// maxExplainedRanges is the number of narrow ranges above which a table replaces their sentences and edits.
const maxExplainedRanges = 3

// WriteAdvice prints the ranges that look too wide or too narrow. advice may be nil.
func WriteAdvice(w io.Writer, advice *api.Advice) {
	if advice == nil {
		return
	}
	span := func(low, high float64) string { return fmt.Sprintf("%g to %g", low, high) }
	fmt.Fprint(w, "\nAdvice on the space:\n")

	if len(advice.Wide) > 0 {
		fmt.Fprintln(w)
		header := []string{"TOO WIDE", "RANGE", "NARROW IT TO", "TILTED VALUES INSIDE"}
		WriteList(w, header, advice.Wide, func(r api.WideRange) []string {
			return []string{r.Factor, span(r.PresentLow, r.PresentHigh), span(r.Low, r.High), humanize.Percent(r.Share)}
		})
	}

	if sentence := advice.CameraSentence(); sentence != "" {
		fmt.Fprintln(w)
		Paragraph(w, "  ", humanize.Printable(sentence))
	}

	if len(advice.Narrow) > maxExplainedRanges {
		fmt.Fprintln(w)
		WriteList(w, []string{"PILES UP AT AN END", "CHANGE IT TO"}, advice.Narrow, func(r loop.NarrowRange) []string {
			return []string{r.Factor, span(r.Low, r.High)}
		})
		fmt.Fprintln(w, "Extend a range only if the generator supports such values. The report lists the edits.")
		return
	}
	for _, r := range advice.Narrow {
		fmt.Fprintln(w)
		Paragraph(w, "  ", humanize.Printable(r.Sentence))
		for _, edit := range r.Edits {
			fmt.Fprintf(w, "    line %d:  %s\n", edit.Line, humanize.Printable(edit.Text))
		}
	}
}
