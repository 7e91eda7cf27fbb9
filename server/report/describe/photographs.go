package describe

import (
	"strconv"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// Photographs describes the recent photographs that have steered a round, and what they moved. It returns nil if there
// are none.
func Photographs(decision *api.Decision) *Document {
	if len(decision.Photographs) == 0 {
		return nil
	}

	d := New("photographs", "Recent photographs")
	for _, p := range decision.Photographs {
		compared := "The samples were compared with"
		if p.Objects {
			compared = "The samples' objects were compared with those in"
		}
		d.Addf(Paragraph, "%s %s of dataset %s, from %s %s.", compared, humanize.Count(p.Images, "image"), p.Dataset,
			humanize.Plural(len(p.Versions), "version"), humanize.List(lists.Map(p.Versions, strconv.Itoa)))
		d.Add(Paragraph, p.Advice)
	}

	table := d.AddTable("Drawing probabilities that moved most", "level", "previous round", "this round")
	for _, move := range decision.TiltMoved {
		table.AddRow(move.Factor+"="+move.Level, move.From, move.To)
	}
	if len(decision.TiltMoved) == 0 {
		d.Add(Paragraph, "No level moved by more than one percentage point.")
	}
	return d
}
