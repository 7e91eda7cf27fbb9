package analytics

var (
	changesView = sqlTable{
		name: "changes",
		view: true,
		comment: "Each change of a campaign's generator, space, target or policy. Join it with rounds by campaign and round. " +
			"A target that follows deployment has a row whenever a share has moved by five points since its last one.",
		columns: []sqlColumn{
			timestampColumn("changed_at", "When the campaign changed; for a generator, when its first sample was committed."),
			campaignColumn,
			integerColumn("round", "The first round that the change affects. It may not be decided yet."),
			varcharColumn("kind", "generator, space, target (only shares have changed), policy or canary."),
			varcharColumn("before",
				"The earlier NAME@VERSION, or the shares of a following target; NULL if no round had one.").nullIfEmpty(),
			varcharColumn("after", "The new version or shares; NULL at the end of a canary.").nullIfEmpty(),
			varcharColumn("author",
				"Who switched the campaign, or stored the version that it followed; for a generator, the first worker that had it.").
				nullIfEmpty(),
			changeReasonColumn,
			varcharColumn("difference", "The changed keys or shares, as text.").nullIfEmpty(),
		},
	}
	decidedChangesTable = sqlTable{
		name:    "_decided_changes",
		comment: "Internal: the rows of changes, apart from those of generators.",
		columns: changesView.columns,
	}
)
