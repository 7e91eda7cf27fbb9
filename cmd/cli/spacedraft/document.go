package spacedraft

import (
	"fmt"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/space"
)

// maxInlineWidth is the width up to which levels and their shares are written as a mapping on one line.
const maxInlineWidth = 110

// writer writes a drafted space as YAML with comments. Throughout this file, f is the index of a factor, and l that of
// one of its levels.
type writer struct {
	strings.Builder
	*Draft // the input: the rows, the names of their files and columns, and the name of the space
	// inferred has what the rows suggest: conditional factors, associations, and combinations that never occur.
	inferred evidence.Draft
	// names and levels hold the names for the document, by factor and level.
	names  []string
	levels [][]string
	// dependences gives each factor's dependence on its parent, the one factor on whose level its shares depend. It is
	// nil for an independent factor.
	dependences []*evidence.Dependence
	// order lists the factors in the order in which they are written.
	order []int
}

// line writes exactly one line, even if a name from the user's file contains a line break.
func (w *writer) line(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.WriteString(strings.TrimRight(singleLine(text), " ") + "\n")
}

// singleLine removes line breaks, control characters and invalid UTF-8 from text.
func singleLine(text string) string {
	text = humanize.Printable(strings.ToValidUTF8(text, "?"))
	return strings.NewReplacer("\u0085", " ", "\u2028", " ", "\u2029", " ", "\ufeff", "").Replace(text)
}

// write writes the whole document. Rows.Error has one element for each row, so its length is the number of rows.
func (w *writer) write() {
	w.line("# yaml-language-server: $schema=space.schema.json")
	w.line("# (hone schema space > space.schema.json lets an editor complete and check this file)")
	w.line("#")
	w.line("# A space, drafted from the %d rows of %s. Review and edit it, then run", len(w.Rows.Error), w.From)
	w.line("#")
	w.line("#   hone space check FILE")
	w.line("#")

	if w.DeploymentRows != nil {
		w.line("# Each share is the level's frequency in the %d rows of %s, which represent deployment.",
			len(w.DeploymentRows.Error), w.DeploymentFile)
	} else {
		w.line("# Each share is the level's frequency in the same rows. If these rows do not represent")
		w.line("# deployment, pass a table that does with --field, or edit the shares.")
	}

	for _, warning := range w.Warnings {
		w.line("#")
		w.line("# %s", warning)
	}

	w.line("")
	w.line("name: %s", w.Name)
	w.line("")
	w.line("factors:")

	for i, f := range w.order {
		if i > 0 {
			w.line("")
		}
		w.writeFactor(f)
	}

	w.writeConstraints()
	w.writeAssociations()
	if len(w.LeftOut) > 0 {
		w.line("")
		w.line("# Columns that are not factors:")
		for _, l := range w.LeftOut {
			w.line("#   %s: %s", l.Column, l.Reason)
		}
	}
}

// writeFactor writes one entry of the list of factors: comments on what was inferred, the name and kind, and then the
// bins or levels with their shares.
func (w *writer) writeFactor(f int) {
	factor := &w.Rows.Space.Factors[f]
	if w.names[f] != w.Columns[f] {
		w.line("  # column %q: a factor's name is a letter, then letters, digits or '_'", w.Columns[f])
	}
	// When[f] is set for a conditional factor, which is expected to lack a value in the rows that fail its condition.
	if unknown := w.inferred.Unknown[f]; unknown > 0 && w.inferred.When[f] == nil {
		w.line("  # unknown in %s of the rows", humanize.Percent(unknown))
	}

	dependence := w.dependences[f]
	if dependence != nil {
		w.line("  # given %s: mutual information %.2g nats in %d rows",
			w.names[dependence.On], dependence.Information, dependence.Counted)
	}

	// Prefer the shares in deployment. Shares returns nil if no row has a value for the factor.
	shares := w.Rows.Shares(f)
	if w.DeploymentRows != nil {
		if deployed := w.DeploymentRows.Shares(f); deployed != nil {
			shares = deployed
		} else {
			w.line("  # %s has no values for it: these are its shares in %s", w.DeploymentFile, w.From)
		}
	}

	w.line("  - name: %s", humanize.YAMLText(w.names[f]))
	w.line("    kind: %s", factor.Kind)
	if when := w.inferred.When[f]; when != nil {
		w.line("    when: {%s: %s}", humanize.YAMLText(w.names[when.Factor]), w.formatLevelSet(*when))
	}

	w.writeLevelsAndShares(f, shares)
}

// writeLevelsAndShares writes a factor's bins or levels, and their shares. A dependent factor gets its conditional
// shares instead.
func (w *writer) writeLevelsAndShares(f int, shares []float64) {
	factor := &w.Rows.Space.Factors[f]
	dependence := w.dependences[f]
	if factor.Kind == space.Numeric {
		edges := []string{humanize.Edge(factor.Levels[0].Low)}
		for _, l := range factor.Levels {
			edges = append(edges, humanize.Edge(l.High))
		}

		w.line("    edges: [%s]", humanize.List(edges))
		if dependence != nil {
			w.writeGiven(f)
		} else if shares != nil {
			w.line("    target: [%s]", humanize.List(shareTexts(shares)))
		}
		return
	}

	texts := shareTexts(shares)
	if len(texts) == 0 || dependence != nil { // list the levels without shares
		w.line("    levels: [%s]", humanize.List(lists.Map(w.levels[f], humanize.YAMLText)))
		if dependence != nil {
			w.writeGiven(f)
		}
		return
	}

	// Write the levels on one line if they fit, and otherwise on one line each.
	pairs := make([]string, len(texts))
	width := 0
	for l, name := range w.levels[f] {
		pairs[l] = humanize.YAMLText(name) + ": " + texts[l]
		width += len(pairs[l]) + len(", ")
	}

	if width <= maxInlineWidth {
		w.line("    levels: {%s}", humanize.List(pairs))
		return
	}
	w.line("    levels:")
	for _, pair := range pairs {
		w.line("      %s", pair)
	}
}

// writeGiven writes a factor's conditional shares for each level of its parent factor, for example:
//
//	given:
//	  weather:
//	    clear: {dry: 0.9, wet: 0.1}
//	    rain: {dry: 0.2, wet: 0.8}
func (w *writer) writeGiven(f int) {
	parent, sharesByParentLevel := w.dependences[f].On, w.dependences[f].Rows
	w.line("    given:")
	w.line("      %s:", humanize.YAMLText(w.names[parent]))

	for parentLevel, shares := range sharesByParentLevel {
		if shares == nil { // the factor is absent at this level of the parent
			continue
		}

		// Write a bare list of shares, or name the levels if they have names and the line stays short.
		texts := shareTexts(shares)
		text := "[" + humanize.List(texts) + "]"
		if w.Rows.Space.Factors[f].Kind != space.Numeric {
			for l, name := range w.levels[f] {
				texts[l] = humanize.YAMLText(name) + ": " + texts[l]
			}
			if named := "{" + humanize.List(texts) + "}"; len(named) <= maxInlineWidth {
				text = named
			}
		}
		w.line("        %s: %s", w.formatLevel(parent, parentLevel), text)
	}
}

// formatLevelSet formats a set of levels as a YAML list.
func (w *writer) formatLevelSet(s space.LevelSet) string {
	names := lists.Map(s.Levels, func(l int) string { return w.formatLevel(s.Factor, l) })
	return "[" + humanize.List(names) + "]"
}

// formatLevel formats a level's name. Package spec names a bin by its edges.
func (w *writer) formatLevel(f, l int) string {
	if w.Rows.Space.Factors[f].Kind == space.Numeric {
		bin := w.Rows.Space.Factors[f].Levels[l]
		return humanize.YAMLText("[" + humanize.Edge(bin.Low) + "," + humanize.Edge(bin.High) + ")")
	}
	return humanize.YAMLText(w.levels[f][l])
}

// writeConstraints suggests, as comments, a constraint for each pair of levels that never occurs.
func (w *writer) writeConstraints() {
	if len(w.inferred.Gaps) == 0 {
		return
	}

	w.line("")
	w.line("# These combinations never occur in the rows; each shows its expected count if the factors were")
	w.line("# independent. Uncomment the impossible ones; the others have not been evaluated.")
	w.line("#constraints:")

	for _, g := range w.inferred.Gaps {
		a := g.Slice[0]
		b := g.Slice[1]
		w.line("#  - forbid: {%s: %s, %s: %s} # in %.0f rows",
			humanize.YAMLText(w.names[a.Factor]), w.formatLevel(a.Factor, a.Level),
			humanize.YAMLText(w.names[b.Factor]), w.formatLevel(b.Factor, b.Level), g.Expected)
	}
}

// writeAssociations lists, as comments, the correlated factors whose dependence the document does not declare.
func (w *writer) writeAssociations() {
	undeclared := lists.Filter(w.inferred.Associations, func(a evidence.Association) bool {
		return w.root(a.A) != w.root(a.B)
	})
	if len(undeclared) == 0 {
		return
	}

	w.line("")
	w.line("# These factors are correlated (Cramér's V; 1 is the maximum). A space draws its factors")
	w.line("# independently, except for `when`, `given`, `target` and `constraints`. If that produces")
	w.line("# unrealistic scenarios, let one factor depend on the other (--dependence fits")
	w.line("# that), or forbid the impossible combinations.")
	for _, a := range undeclared {
		w.line("#   %s and %s: %.2f", w.names[a.A], w.names[a.B], a.Strength)
	}
}

// root returns the root of f's tree of declared dependences. Factors with the same root are already sampled
// dependently, so their association needs no comment.
func (w *writer) root(f int) int {
	for w.dependences[f] != nil {
		f = w.dependences[f].On
	}
	return f
}

func shareTexts(shares []float64) []string {
	return lists.Map(shares, humanize.Decimal)
}
