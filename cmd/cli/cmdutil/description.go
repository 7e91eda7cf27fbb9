package cmdutil

import (
	"fmt"
	"io"
	"strings"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/report/describe"
)

// WriteSection prints a document with its title, after other output. d may be nil.
func WriteSection(w io.Writer, d *describe.Document) {
	if d != nil {
		fmt.Fprintf(w, "\n%s:\n", humanize.Printable(d.Title))
		WriteDocument(w, d)
	}
}

// WriteDocument prints a document's blocks, with control characters escaped. An empty line precedes each block, except
// for the first, and for items, code and what follows a heading.
func WriteDocument(w io.Writer, d *describe.Document) {
	separator := ""
	for _, block := range d.Blocks {
		switch {
		case block.Table != nil && len(block.Table.Rows) == 0:
			continue
		case block.Table != nil:
			fmt.Fprint(w, separator)
			writeDocumentTable(w, block.Table)
		case block.Kind == describe.Item:
			Paragraph(w, "  ", block.Text)
		case block.Kind == describe.Code:
			fmt.Fprintln(w, "    "+humanize.Printable(block.Text))
		default:
			fmt.Fprint(w, separator)
			Paragraph(w, "", block.Text)
		}

		separator = "\n"
		if block.Kind == describe.Heading {
			separator = ""
		}
	}
}

func writeDocumentTable(w io.Writer, t *describe.Table) {
	Paragraph(w, "", humanize.Optional("%s:", t.Caption))
	columns := t.Columns()
	header := lists.Map(columns, func(column int) string { return strings.ToUpper(t.Header[column]) })
	WriteList(w, header, t.Rows, func(row []describe.Cell) []string {
		return lists.Map(columns, func(column int) string { return row[column].Text })
	})
}

// MaxExplainedRanges is the number of narrow ranges above which a table replaces their sentences and edits.
const MaxExplainedRanges = 3

// WriteAdvice prints the ranges that look too wide or too narrow, but not how to apply the advice. advice may be nil.
func WriteAdvice(w io.Writer, advice *api.Advice) {
	if advice != nil {
		ranges := *advice
		ranges.Apply = ""
		WriteSection(w, describe.Advice(&ranges, MaxExplainedRanges))
	}
}
