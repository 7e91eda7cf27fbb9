package analytics

import (
	"slices"
	"strings"

	"hone/loop"
)

// Records provides the current campaigns, datasets, models and policies of the replicated state.
type Records interface{ Records() loop.Records }

// These tables are not stored in any file. A query that names one of them gets a snapshot of the replicated state.
var (
	campaignsTable = sqlTable{
		name:    "campaigns",
		comment: "The status of each campaign: its request, its progress and its cost.",
		columns: []sqlColumn{
			campaignColumn,
			varcharColumn("state", "running, paused, done, done_short (some samples were abandoned) or closed."),
			varcharColumn("owner", "The owner, if the campaign's document names one.").nullIfEmpty(),
			varcharColumn("space", "Its space, as NAME@VERSION."),
			varcharColumn("policy", "Its policy, as NAME@VERSION; NULL for a campaign that lists its scenarios.").
				nullIfEmpty(),
			varcharColumn("generator", "The generator of its samples."),
			textListColumn("gates", "The gates that each sample must pass.").emptyIfNull(),
			ubigintColumn("samples", "The total number of training samples requested."),
			ubigintColumn("committed", "The number of training samples committed."),
			ubigintColumn("rejected",
				"The number of attempts that gates rejected, including those of evaluation samples."),
			ubigintColumn("abandoned", "The number of abandoned samples, including evaluation samples."),
			integerColumn("round", "The latest round, from 1; 0 before the first."),
			integerColumn("rounds", "The planned number of rounds."),
			doubleColumn("budget", "The cost limit; NULL if none is set."),
			doubleColumn("spent",
				"The cost so far, from the workers' metered usage; NULL if the campaign sets no price for generation."),
			varcharColumn("currency", "The currency of budget and spent.").nullIfEmpty(),
			doubleColumn("seconds", "Generator time, summed over all slots."),
			varcharColumn("document", "The campaign's document, as written."),
			timestampColumn("began_at", "When the campaign was submitted."),
			varcharColumn("like_dataset", "The dataset of real images that it is tilted towards, if any.").nullIfEmpty(),
		},
	}
	datasetsTable = sqlTable{
		name:    "datasets",
		comment: "Every version of every dataset.",
		columns: []sqlColumn{
			varcharColumn("dataset", "The dataset."),
			versionColumn,
			varcharColumn("campaign", "The campaign that made its samples; NULL for an imported version.").
				nullIfEmpty(),
			varcharColumn("split", "The split of its samples: train, evaluation or mixed.").nullIfEmpty(),
			varcharColumn("origin", "Whether an imported version is real or synthetic; NULL for a generated one.").
				nullIfEmpty(),
			ubigintColumn("samples", "The number of samples."),
			ubigintColumn("revoked",
				"The number of its samples that were revoked later; hone dataset show warns about them."),
			varcharColumn("manifest",
				"The digest of its list of samples. Versions with equal content have equal digests.").nullIfEmpty(),
			ubigintColumn("sequence", "The catalogue sequence at which its samples were selected."),
			timestampColumn("published_at", "When it was published."),
		},
	}
	contentRangesTable = sqlTable{
		name:    "_content_ranges",
		comment: "Internal: the rows of contents, each with the range of versions that have it.",
		columns: []sqlColumn{
			varcharColumn("dataset", "The dataset."),
			integerColumn("from_version", "The first version that has these samples."),
			integerColumn("until_version", "The first later version that this row does not describe, if any."),
			roundColumn,
			splitNameColumn,
			componentColumn,
			ubigintColumn("samples", "The number of the component's samples."),
		},
	}
	contentsView = sqlTable{
		name:    "contents",
		view:    true,
		comment: "The samples of each dataset version, counted by component. Join it with components to get their slices. Imported versions have no rows here.",
		columns: []sqlColumn{
			varcharColumn("dataset", "The dataset."),
			integerColumn("version", "Its version."),
			varcharColumn("campaign", "The campaign that made the samples."),
			roundColumn,
			splitNameColumn,
			componentColumn,
			ubigintColumn("samples", "The number of the component's samples in the version."),
		},
	}
	modelsTable = sqlTable{
		name:    "models",
		comment: "Every model version, with its training.",
		columns: []sqlColumn{
			modelLineColumn,
			modelVersionColumn,
			ubigintColumn("outcomes", "The number of outcomes."),
			booleanColumn("sealed", "Whether the outcomes are complete, so that campaigns learn from them."),
			timestampColumn("sealed_at", "When the version was sealed."),
			ubigintColumn("sequence",
				"The catalogue sequence that includes all its outcomes, except for late results; NULL until it is sealed."),
			textListColumn("trained_on",
				"The dataset versions that it was trained on, as reported by its training job: list_contains(trained_on, 'loop@3').").
				emptyIfNull(),
			integerColumn("planned_seeds", "The number of seeds that its experiment was to have when it was trained; 0 if unknown."),
			textListColumn("overlapping",
				"The evaluation sets that are known to share examples with data that trained or steered it.").
				emptyIfNull(),
			{
				name:    "trained_rounds",
				sqlType: "MAP(VARCHAR, INTEGER)",
				comment: "The latest round of each campaign that it was trained on, as in trained_rounds['loop']; NULL if none is recorded.",
			},
			varcharColumn("state", "Its training is running, interrupted, failed or finished; NULL if no job has reported it.").
				nullIfEmpty(),
			timestampColumn("started_at", "When its training was first heard."),
			timestampColumn("heard_at", "When its training was last heard."),
			varcharColumn("parameters", "The training's parameters as JSON, as in parameters->>'lr'.").nullIfEmpty(),
			varcharColumn("tracker", "The link to the training's page in a tracker.").nullIfEmpty(),
			varcharColumn("problem", "Why the training has failed.").nullIfEmpty(),
		},
	}
	policiesTable = sqlTable{
		name:    "policies",
		comment: "Every version of every policy, as it was written.",
		columns: []sqlColumn{
			varcharColumn("policy", "The policy."),
			versionColumn,
			varcharColumn("strategy", "Its strategy."),
			doubleColumn("canary",
				"The share of each round on which it was tried; NULL if the version is not a canary.").
				from("nullif(p.canary, 0)"),
			varcharColumn("author", "The author of the version.").nullIfEmpty(),
			changeReasonColumn,
			varcharColumn("document", "The policy's document."),
			timestampColumn("put_at", "When the version was submitted."),
		},
	}
	labelRequestsTable = sqlTable{
		name:    "label_requests",
		comment: "The examples of each request for labels. Join it with labels or samples by example.",
		columns: []sqlColumn{
			varcharColumn("space", "The space."),
			varcharColumn("request", "The request's name."),
			varcharColumn("example", "The example's name."),
			varcharColumn("campaign", "The campaign that asked, if any.").nullIfEmpty(),
			integerColumn("round", "Its round.").from("nullif(p.round, 0)"),
			varcharColumn("dataset", "The imported pool, if any.").nullIfEmpty(),
			timestampColumn("requested_at", "When the request was stored."),
			bigintColumn("_position", "Internal: the example's number in its space."),
			integerColumn("version", "The pool's version, if the request is in a queue.").from("nullif(p.version, 0)"),
			booleanColumn("random", "Whether the example was drawn at random. Only those measure an accuracy."),
			timestampColumn("expires_at", "When the request leaves the queue."),
		},
	}
	labelsTable = sqlTable{
		name:    "labels",
		comment: "The labels of examples, including replaced ones.",
		columns: []sqlColumn{
			varcharColumn("space", "The space."),
			varcharColumn("example", "The example's name."),
			varcharColumn("class", "The class, if any.").nullIfEmpty(),
			booleanColumn("none", "Whether the answer is: none of these."),
			varcharColumn("annotation", "Boxes or masks, as JSON.").nullIfEmpty(),
			varcharColumn("author", "Who answered; on a secure server, the token's name."),
			timestampColumn("labelled_at", "When the label was recorded."),
			booleanColumn("current", "Whether this is the example's latest label."),
			varcharColumn("stated_author", "On a secure server, the author that the client stated.").nullIfEmpty(),
			varcharColumn("started_from", "The model whose prediction the author has corrected, if any.").nullIfEmpty(),
		},
	}
	auditTable = sqlTable{
		name:    "audit",
		comment: "The changes that clients made, oldest first: at least the latest 100,000 of each author. Posts of rows have one entry per token, model line or space, and hour.",
		columns: []sqlColumn{
			timestampColumn("changed_at", "When the change was committed."),
			varcharColumn("author", "The token's name. If role is NULL, it is only what the client stated.").
				nullIfEmpty(),
			varcharColumn("token_id", "The token's ID; NULL without a token, and for the nodes' own requests.").
				nullIfEmpty(),
			varcharColumn("role", "The token's role; NULL without a token.").nullIfEmpty(),
			varcharColumn("operation", "The route's ID in /openapi.json, such as pause-campaign."),
			varcharColumn("kind",
				"The kind of resource, such as campaign, space, policy, model, dataset or token; NULL if only the path names it.").
				nullIfEmpty(),
			varcharColumn("name", "The resource's name.").nullIfEmpty(),
			changeReasonColumn,
			varcharColumn("path", "The request's path."),
			varcharColumn("command", "The command in the Raft log. A request that takes several has a row for each."),
		},
	}
	spendingView = sqlTable{
		name:    "spending",
		view:    true,
		comment: "The cost of each round and slice: the campaign's cost, apportioned by the generation time of their samples and rejected attempts.",
		columns: []sqlColumn{
			campaignViewColumn,
			viewColumn("owner", "The campaign's owner."),
			viewColumn("split", splitColumn.comment),
			viewColumn("slice", "The slice, as text; everything for the base."),
			viewColumn("samples", "The number of samples."),
			viewColumn("seconds", "Their generator time, including that of rejected attempts."),
			moneyColumn,
			currencyColumn,
			viewColumn("round", roundColumn.comment),
		},
	}
	gatesView = sqlTable{
		name:    "gates",
		view:    true,
		comment: "The samples that each gate passed and the attempts that it rejected, by campaign, generator and worker.",
		columns: []sqlColumn{
			campaignViewColumn,
			generatorViewColumn,
			viewColumn("gate", "The gate."),
			viewColumn("passed", "The number of committed samples, which passed this gate and all others. Each gate's row repeats it."),
			viewColumn("rejected", "The number of attempts that the gate rejected."),
			viewColumn("seconds", "The generator time of the rejected attempts; NULL if unknown."),
			moneyColumn,
			currencyColumn,
			viewColumn("worker", "The worker that made the attempts."),
			viewColumn("attempts",
				"The number of attempts that passed, or that any gate rejected. Each gate's row repeats it, so a pass rate is sum(passed) / sum(attempts)."),
		},
	}
)

var recordTables = []*sqlTable{&campaignsTable, &datasetsTable,
	&contentRangesTable, &contentsView, &modelsTable, &policiesTable, &reviewsTable,
	&experimentsTable, &experimentArmsTable, &experimentRunsTable,
	&labelRequestsTable, &labelsTable, &auditTable, &decidedChangesTable, &changesView, &modelHistoryTable, &alertsTable,
	&spendingView, &gatesView, &sampleBlocksView}

// liveTables lists the tables and views that are created per query instead of being stored, in dependency order.
var liveTables = slices.Concat(machineTables, recordTables)

// liveView is the definition of a view of a live table.
type liveView struct {
	table *sqlTable // the live table that the query reads
	query string
}

// liveViews defines the views of live tables. Most join one with the tables of all spaces.
func liveViews(schemas []string) map[*sqlTable]liveView {
	samples := unionOverSpaces(schemas, "samples", "committed_at")
	verdicts := unionOverSpaces(schemas, "verdicts", "gate")

	return map[*sqlTable]liveView{
		&cardsView:    {&gpusTable, "FROM temp.main.gpus"},
		&contentsView: {&contentRangesTable, queries.Text("contents")},
		&doubtfulView: {&holdsTable, queries.Text("doubtful", samples)},
		&spendingView: {&campaignsTable, queries.Text("spending", samples, verdicts)},
		&gatesView:    {&campaignsTable, queries.Text("gates", samples, verdicts)},
		&changesView:  {&decidedChangesTable, queries.Text("changes", samples)},

		&sampleBlocksView: {&campaignsTable, queries.Text("sample_blocks", samples)},
	}
}

// unionOverSpaces returns a query for the samples or verdicts of all spaces: their common columns, and one more.
func unionOverSpaces(schemas []string, table, column string) string {
	selects := []string{queries.Text("no_rows")}
	for _, schema := range schemas {
		selects = append(selects, queries.Text("rows_of_space", schema, column, table))
	}
	return strings.Join(selects, " UNION ALL BY NAME ")
}

// addRecordTables calls addTable with the rows of each record table that the query needs. mentions reports whether the
// query may use any of the given tables.
func addRecordTables(records func() loop.Records, mentions func(...*sqlTable) bool, addTable func(*sqlTable, any)) {
	if !mentions(recordTables...) {
		return
	}
	r := records()
	if mentions(&contentsView, &contentRangesTable) {
		addTable(&contentRangesTable, lazyRows(r.ContentRanges))
		addTable(&datasetsTable, r.Datasets)
	}
	if mentions(&auditTable) {
		addTable(&auditTable, lazyRows(r.AuditLog))
	}
	if mentions(&labelRequestsTable) {
		addTable(&labelRequestsTable, lazyRows(r.LabelRequests))
	}
	if mentions(&experimentsTable, &experimentArmsTable, &experimentRunsTable) {
		var experiments, arms, runs []map[string]any
		if r.Experiments != nil {
			experiments, arms, runs = r.Experiments()
		}
		addTable(&experimentsTable, experiments)
		addTable(&experimentArmsTable, arms)
		addTable(&experimentRunsTable, runs)
	}
	if mentions(&changesView, &decidedChangesTable) {
		addTable(&decidedChangesTable, lazyRows(r.Changes))
	}
	if mentions(&alertsTable) {
		addTable(&alertsTable, lazyRows(r.Alerts))
	}
	if mentions(&labelsTable) {
		addTable(&labelsTable, lazyRows(r.Labels))
	}

	tables := map[*sqlTable]any{
		&campaignsTable: r.Campaigns,
		&datasetsTable:  r.Datasets,
		&modelsTable:    r.Models,
		&policiesTable:  r.Policies,
		&reviewsTable:   r.Reviews,
	}
	for table, rows := range tables {
		// These views are created together with the table campaigns.
		if mentions(table) || (table == &campaignsTable && mentions(&spendingView, &gatesView, &sampleBlocksView)) {
			addTable(table, rows)
		}
	}
}

// lazyRows returns the rows that a function of loop.Records provides. The function may be nil.
func lazyRows[T any](rows func() []T) []T {
	if rows == nil {
		return nil
	}
	return rows()
}
