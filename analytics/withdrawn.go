package analytics

import (
	"context"

	"hone/internal/lists"
	"hone/loop"
)

// withdrawnSamplesTable keeps what the table samples loses, so that the history of a model stays as it was.
var withdrawnSamplesTable = sqlTable{
	name:    "withdrawn_samples",
	comment: "The generated samples that users have withdrawn. Their outcomes no longer steer.",
	columns: []sqlColumn{
		varcharColumn("space", "The sample's space."),
		campaignColumn, roundColumn, splitColumn, componentColumn,
		ubigintColumn("index", "Its index in the component."),
		integerColumn("attempt", "The attempt that made it."),
		varcharColumn("digest", "The digest of its bytes."),
		generatorColumn,
		varcharColumn("author", "Who has withdrawn it."),
		varcharColumn("reason", "The reason that they gave."),
		timestampColumn("withdrawn_at", "When it was withdrawn."),
	},
}

func (b *batch) applyWithdrawn(ctx context.Context, c *loop.Change) error {
	w := c.Withdrawn
	rows := lists.Map(w.Samples, func(s loop.WithdrawnSample) string {
		n := s.Name
		return valuesRow(n.Round, n.Domain.String(), n.Component, n.Index, n.Attempt, s.Digest.String(), s.Generator)
	})
	return b.exec(ctx, queries.Text("insert_withdrawn", sqlList(rows)), w.Space, w.Campaign, w.Author, w.Reason, c.At)
}

// isNotWithdrawnSQL returns the condition that a row of outcomes is about no withdrawn sample.
func (l *layout) isNotWithdrawnSQL() string {
	return queries.Text("is_not_withdrawn", l.space)
}
