package analytics

var (
	modelHistoryTable = sqlTable{
		name: "model_history",
		comment: "The accuracy of each model line on real examples, as alerts and the history page read it: a row for each " +
			"day and source of dated results. Without dates, it has a row for each sealed version of a series, and for each " +
			"day's late results. It omits the models of experiments.",
		columns: []sqlColumn{
			varcharColumn("space", "The space of the outcomes."),
			varcharColumn("model_line", "The model's line."),
			varcharColumn("task", "The task; empty if none."),
			varcharColumn("series",
				"The evaluation sets' name, with * for what differs; - for outcomes without a set; (dated) for dated results."),
			integerColumn("night", "The row's position in its series, from 1."),
			timestampColumn("evaluated_at",
				"The day of capture, or else when the version was sealed. "+
					"For late results, when they were posted, or the next version was sealed if that was earlier."),
			varcharColumn("model_version", "The evaluated version."),
			textListColumn("eval_sets", "The evaluation sets, as in outcomes.eval_set."),
			varcharColumn("campaign", "The campaign that the version was trained on, if that is recorded.").nullIfEmpty(),
			integerColumn("round", "The round that it was trained on.").from("nullif(p.round, 0)"),
			bigintColumn("outcomes", "The number of outcomes."),
			bigintColumn("failures", "The number of those that are not correct."),
			doubleColumn("accuracy", "The share of correct outcomes."),
			doubleColumn("lower", "The lower end of the 95 % confidence interval, which allows for groups."),
			doubleColumn("upper", "Its upper end."),
			varcharColumn("captured_by", "The camera or site, if the outcomes state one.").nullIfEmpty(),
		},
	}
	alertsTable = sqlTable{
		name:    "alerts",
		comment: "The open alerts, and the latest 1,000 ended ones of each space.",
		columns: []sqlColumn{
			varcharColumn("rule", "failures, version, limit, drift, photographs, generator, release, overdue, ended, night or unchecked."),
			timestampColumn("began_at", "When the problem was found."),
			timestampColumn("ended_at", "When the alert ended; NULL while the problem lasts."),
			varcharColumn("space", "The space."),
			varcharColumn("model_line", "The model line, if the alert concerns one.").nullIfEmpty(),
			varcharColumn("model_version", "The version with which the problem was found.").nullIfEmpty(),
			varcharColumn("campaign", "The campaign, if the alert concerns one.").nullIfEmpty(),
			varcharColumn("dataset", "The dataset of photographs.").nullIfEmpty(),
			varcharColumn("slice", "The slice, as text; NULL for all examples.").nullIfEmpty(),
			varcharColumn("summary", "The present text of an open alert, or the first text of an ended one."),
			varcharColumn("command", "The command to start with."),
			varcharColumn("id", "The ID, as in hone alert show ID."),
			varcharColumn("status", "open, acknowledged, silenced or ended."),
			varcharColumn("examples", "A query for the failing examples.").nullIfEmpty(),
			timestampColumn("changed_at", "When a person last acknowledged, silenced or reopened the alert."),
			varcharColumn("changed_to", "The status that the person set.").nullIfEmpty(),
			varcharColumn("author", "That person.").nullIfEmpty(),
			varcharColumn("reason", "The person's reason.").nullIfEmpty(),
			timestampColumn("silenced_until", "The end of the silence."),
		},
	}
)
