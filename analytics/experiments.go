package analytics

import "slices"

// Like those of records.go, these tables are snapshots of the replicated state.
var (
	experimentColumn = varcharColumn("experiment", "The experiment.")

	armVerdictColumns = []sqlColumn{
		varcharColumn("verdict", "better, worse or undecided; NULL until the experiment is done.").nullIfEmpty(),
		integerColumn("seeds", "The number of compared seeds."),
		doubleColumn("value", "The arm's value of the criterion, averaged over the seeds."),
		doubleColumn("control_value", "The control's value."),
		doubleColumn("gain", "Their difference; positive if the arm is the better one."),
		doubleColumn("gain_low", "The lower end of the gain's 95% confidence interval; NULL with fewer than three seeds."),
		doubleColumn("gain_high", "Its upper end."),
		varcharColumn("eval_set", "The evaluation set of the comparison."),
		booleanColumn("held_out", "Whether that set has neither trained nor steered a model."),
	}

	experimentsTable = sqlTable{
		name:    "experiments",
		comment: "Each experiment, with the verdict on its first arm after the control.",
		columns: slices.Concat([]sqlColumn{
			experimentColumn,
			varcharColumn("project", "The name that the runs of one project share.").nullIfEmpty(),
			varcharColumn("owner", "The owner, if any.").nullIfEmpty(),
			varcharColumn("space", "Its space."),
			textListColumn("arms", "Its arms, the control first."),
			integerColumn("planned_seeds", "The planned number of seeds."),
			varcharColumn("criterion", "The figure by which models are compared."),
			varcharColumn("state", "done; running, interrupted or failed for a project's run; otherwise unfinished."),
			booleanColumn("comparing", "Whether the figures of new models are being computed. They are NULL meanwhile."),
		}, armVerdictColumns, []sqlColumn{
			ubigintColumn("samples", "The training samples of all arms and seeds."),
			integerColumn("trainings", "The number of sealed model versions."),
			doubleColumn("seconds", "Generator time, summed over all slots."),
			doubleColumn("spent", "The cost of generating; NULL without a price."),
			varcharColumn("currency", "The currency of spent.").nullIfEmpty(),
			timestampColumn("began_at", "When the experiment was created."),
		}),
	}

	experimentArmsTable = sqlTable{
		name:    "experiment_arms",
		comment: "The verdict on each arm of an experiment, other than the control.",
		columns: slices.Concat([]sqlColumn{
			experimentColumn,
			varcharColumn("arm", "The arm."),
			textListColumn("differs", "What the arm has and the control lacks.").emptyIfNull(),
		}, armVerdictColumns),
	}

	experimentRunsTable = sqlTable{
		name:    "experiment_runs",
		comment: "A row for each arm and seed. Join it with samples by campaign, and with outcomes by model_line and model_version.",
		columns: []sqlColumn{
			experimentColumn,
			varcharColumn("arm", "The arm."),
			integerColumn("seed_number", "Counts the seeds, from 1."),
			varcharColumn("campaign", "The campaign that generated the samples."),
			varcharColumn("model_line", "The models that were trained on them."),
			varcharColumn("model_version", "The version in the verdict; NULL until the seed is compared."),
			doubleColumn("value", "That version's value of the criterion."),
			doubleColumn("gain", "Its lead over the control of the same seed; NULL for the control."),
			ubigintColumn("samples", "The number of training samples."),
			integerColumn("trainings", "The number of sealed model versions."),
		},
	}
)
