//go:build duckdb_arrow && cgo

package analytics

import (
	"strings"

	"hone/internal/lists"
	"hone/loop"
)

// The definitions in this file create the SQL tables, provide their comments in DuckDB, and generate docs/sql.md.

// sqlColumn is a column of a table or view.
type sqlColumn struct {
	name string
	// kind is the type, or the whole column definition after the name.
	kind    string
	comment string
	// source is the expression that computes the value from a row p of a part. Empty means the part's
	// column of the same name.
	source string
	// part is the part's column that source reads. Empty means the column of the same name.
	part string
	// optional columns are NULL for the rows of a part that lacks them.
	optional bool
	// renamable means that the column is renamed if the space uses its name for a factor, label or metric.
	renamable bool
}

// sqlTable defines and documents a table or view.
type sqlTable struct {
	name, comment string
	columns       []sqlColumn
	// constraint is a table constraint, appended to CREATE TABLE.
	constraint string
	view       bool
	// temporary is set for a table that exists for one query.
	temporary bool
}

// createSQL returns the CREATE TABLE statement.
func (t *sqlTable) createSQL() string {
	columns := lists.Map(t.columns, func(c sqlColumn) string { return ident(c.name) + " " + c.kind })
	if t.constraint != "" {
		columns = append(columns, t.constraint)
	}
	prefix := "CREATE TABLE "
	if t.temporary {
		prefix = "CREATE TEMP TABLE "
	}
	return prefix + t.name + "(" + strings.Join(columns, ", ") + ")"
}

// uncompressed follows the type of a column of hashes. Compression would at best halve it, but makes inserts and
// scattered lookups several times slower.
const uncompressed = " USING COMPRESSION uncompressed"

// changeTime is the source of a column that holds the time of the change that added the row.
const changeTime = "$at"

// Columns that several tables have.
var (
	campaignColumn  = sqlColumn{name: "campaign", kind: "VARCHAR", comment: "The campaign."}
	roundColumn     = sqlColumn{name: "round", kind: "INTEGER", comment: "The campaign's round, from 1."}
	splitColumn     = sqlColumn{name: "split", kind: "VARCHAR", source: "p.domain", part: "domain", comment: "The split: train or evaluation."}
	componentColumn = sqlColumn{name: "component", kind: "INTEGER", comment: "The component of the round's mixture, from 0 in each split."}
	indexColumn     = sqlColumn{name: "index", kind: "UBIGINT", comment: "The sample's index in its component, from 0. It determines the scenario."}
	workerColumn    = sqlColumn{name: "worker", kind: "VARCHAR", comment: "The worker that made it."}
	generatorColumn = sqlColumn{name: "generator", kind: "VARCHAR", comment: "The generator that made it, as NAME@VERSION."}
	scoresColumn    = sqlColumn{name: "scores", kind: "JSON", source: "try_cast(p.scores AS JSON)", optional: true,
		comment: "The gates' measurements, keyed by gate.score: scores->>'sharp.variance'. NULL if there are none."}
)

// groupHash replaces the group name when outcomes are counted. Names are long: reading ten million takes as long as
// reading the codes of twenty factors.
var groupHash = sqlColumn{name: "_group", kind: "UBIGINT", part: "group", source: `hash(p."group")`, comment: "Internal: a hash of the group's name."}

// digestPrefix returns the lookup column for samples, computed from the part's digest column.
func digestPrefix(digest string) sqlColumn {
	return sqlColumn{name: "_digest", kind: "UBIGINT", part: digest, source: "('0x' || p." + digest + "[8:23])::UBIGINT",
		comment: "Internal: the first 64 bits of the digest, for lookups that are ten times faster."}
}

// outcomesTable, observationsTable, scoresTable, samplesTable and verdictsTable are in the schema of each space. The
// space's own columns precede the columns listed here.
var (
	outcomesTable = sqlTable{name: string(loop.OutcomeParts), columns: append(toSQLColumns(loop.OutcomeColumns), groupHash),
		comment: "Evaluation results: one row per evaluated example, as posted. Until a model version is sealed, an example that was posted again has several rows."}
	observationsTable = sqlTable{name: string(loop.ObservationParts), columns: toSQLColumns(loop.ObservationColumns),
		comment: "Observations of deployment: one row per observed item, or per combination with its count, as posted."}
	scoresTable = sqlTable{name: string(loop.ScoreParts), columns: append(toSQLColumns(loop.ScoreColumns), digestPrefix("sample")),
		comment: "How useful training samples are: one row per sample and model version, with the sample's factors. Until a model version is sealed, a sample that was scored again has several rows."}
	samplesTable = sqlTable{name: string(loop.SampleParts), comment: "The committed samples, generated or imported.", columns: []sqlColumn{
		{name: "digest", kind: "VARCHAR" + uncompressed, comment: "The digest of the sample's bytes: sha256: and 64 hexadecimal digits."},
		{name: "campaign", kind: "VARCHAR", comment: "The campaign that it was made for; for an imported sample, the dataset."},
		{name: "round", kind: "INTEGER", comment: "The campaign's round, from 1; for an imported sample, the dataset's version."},
		componentColumn, indexColumn,
		{name: "attempt", kind: "INTEGER", comment: "The number of earlier attempts at this index that gates rejected."},
		{name: "seed", kind: "UBIGINT", comment: "The generator's random seed."},
		{name: "importance_weight", kind: "DOUBLE", comment: "The scenario's density in the target divided by its density in the round's mixture. Weight samples by it for estimates about deployment."},
		splitColumn, workerColumn, generatorColumn,
		{name: "committed_at", kind: "TIMESTAMPTZ", source: changeTime, comment: "When it was committed."},
		{name: "pack", kind: "VARCHAR", comment: "The tar object in the lake that holds its bytes."},
		{name: "offset", kind: "BIGINT", comment: "The sample's byte offset in the pack."},
		{name: "length", kind: "BIGINT", renamable: true, comment: "The sample's length in bytes."},
		{name: "millis", kind: "DOUBLE", optional: true, comment: "Generation time, in milliseconds."},
		scoresColumn,
		{name: "example", kind: "VARCHAR", optional: true, comment: "The name of an imported sample; NULL for a generated one."},
		{name: "origin", kind: "VARCHAR", optional: true, comment: "Whether an imported sample is real or synthetic; NULL for a generated one."},
		{name: "gates", kind: "VARCHAR", part: "_gates", source: "p._gates", optional: true, renamable: true,
			comment: "The gates that it passed, as NAME@VERSION joined by commas; NULL without gates, and for samples of releases that did not store them."},
		judgeColumn,
		{name: "_content", kind: "VARCHAR", optional: true, comment: "Internal: the digest of an imported sample's input, without its labels."},
		{name: "_fingerprint", kind: "BLOB" + uncompressed, optional: true, comment: "Internal: what the gate duplicates compares; NULL without that gate."},
		{name: "_assets", kind: "INTEGER[]", source: "string_split(p._assets, ',')::INTEGER[]", optional: true, comment: "Internal: the positions of its assets in its space's list."},
		digestPrefix("digest"), lengthCopy,
	}}
	verdictsTable = sqlTable{name: string(loop.VerdictParts), comment: "Gate rejections: one row per rejected attempt. The index was retried with a new seed.", columns: []sqlColumn{
		campaignColumn, roundColumn, componentColumn, indexColumn,
		{name: "attempt", kind: "INTEGER", comment: "The attempt that was rejected, from 0."},
		splitColumn, workerColumn, generatorColumn,
		{name: "gate", kind: "VARCHAR", comment: "The gate that rejected it."},
		{name: "reason", kind: "VARCHAR", comment: "The reason that the gate gave."},
		{name: "millis", kind: "DOUBLE", optional: true, comment: "Generation time, in milliseconds; NULL if unknown."},
		scoresColumn,
		judgeColumn,
		{name: "digest", kind: "VARCHAR", optional: true, comment: "The digest of the attempt's bytes if they are kept for review; otherwise NULL."},
		{name: "pack", kind: "VARCHAR", optional: true, comment: "The tar object in the lake that holds the kept bytes. It holds only rejected attempts."},
		{name: "offset", kind: "BIGINT", optional: true, comment: "The byte offset of the kept bytes in the pack."},
		{name: "length", kind: "BIGINT", optional: true, renamable: true, comment: "The length of the kept bytes."},
		{name: "_gates", kind: "VARCHAR", optional: true, comment: "Internal: the versions of the campaign's gates, for a kept attempt."},
		{name: "judged_at", kind: "TIMESTAMPTZ", source: changeTime, comment: "When the rejection was recorded."},
		lengthCopy,
	}}
)

// copyOf returns an internal copy of a column whose name a factor may take (see [loop.SharedColumn]). Hone's own queries
// read the copy, whose name is the same in every space.
func copyOf(c sqlColumn) sqlColumn {
	return sqlColumn{name: "_" + c.name, kind: c.kind, part: c.name, source: c.source, optional: c.optional,
		comment: "Internal: the built-in column " + c.name + ", even if a factor has its name."}
}

var lengthCopy = copyOf(sqlColumn{name: "length", kind: "BIGINT", source: "p.length", optional: true})

var judgeColumn = sqlColumn{name: "judge", kind: "VARCHAR", part: "_judge", source: "p._judge", optional: true, renamable: true,
	comment: "The gate machine that judged it; NULL if the server did."}

// partTables are the tables that the rows of parts go into, by the kind of part.
var partTables = map[loop.PartKind]*sqlTable{loop.OutcomeParts: &outcomesTable, loop.SampleParts: &samplesTable, loop.VerdictParts: &verdictsTable,
	loop.ObservationParts: &observationsTable, loop.ScoreParts: &scoresTable}

// partKinds are the keys of partTables, in a fixed order.
var partKinds = []loop.PartKind{loop.OutcomeParts, loop.SampleParts, loop.VerdictParts, loop.ObservationParts, loop.ScoreParts}

// internalColumns are the last columns of each table in partTables.
var internalColumns = []sqlColumn{
	{name: "_reference", kind: "UBIGINT", comment: "Internal: the sequence of the change that added the row's part."},
	{name: "_row", kind: "UINTEGER", comment: "Internal: the row's position in its part."},
	{name: loop.SequenceColumn, kind: "UBIGINT", comment: "Internal: the sequence of the change that first added the row."},
}

// toSQLColumns converts outcome column definitions to table columns.
func toSQLColumns(list []loop.OutcomeColumn) []sqlColumn {
	var columns, copies []sqlColumn
	for i := range list {
		from := &list[i]
		if from.Said {
			continue
		}
		c := sqlColumn{name: from.Name, comment: from.Doc, part: from.PartName(), optional: from.Optional, renamable: from.Yields()}
		c.source = "p." + ident(c.part)
		switch from.Type {
		case loop.OutcomeText:
			if c.kind = "VARCHAR"; from.Optional {
				c.source = "nullif(" + c.source + ", '')"
			}
		case loop.OutcomeTruth:
			c.kind = "BOOLEAN"
		case loop.OutcomeNumber:
			c.kind = "DOUBLE"
		case loop.OutcomeExact:
			// Dividing here, then multiplying and rounding for evidence, restores the same integers: the columns'
			// bounds are well within the precision of a DOUBLE.
			c.kind, c.source = "DOUBLE", c.source+"::DOUBLE / 1000000"
		case loop.OutcomeWhole:
			c.kind = "BIGINT"
		case loop.OutcomeTime:
			c.kind, c.source = "TIMESTAMPTZ", "make_timestamptz("+c.source+")"
		case loop.OutcomeMoment:
			c.kind, c.source = "TIMESTAMPTZ", changeTime
		}
		if loop.SharedColumn(c.name) {
			c.renamable, copies = true, append(copies, copyOf(c))
		}
		columns = append(columns, c)
	}
	return append(columns, copies...)
}

// viewTable is the internal table that records the file's position in the catalogue.
var viewTable = sqlTable{name: "_view", comment: "Internal: this file's position in the catalogue.", columns: []sqlColumn{
	{name: "format", kind: "INTEGER", comment: "Internal: a fingerprint of the file's table definitions."},
	{name: "cluster", kind: "VARCHAR", comment: "Internal: the cluster whose catalogue the file follows."},
	{name: "sequence", kind: "UBIGINT", comment: "Internal: the last applied change."},
	{name: "whole", kind: "UBIGINT", comment: "Internal: the sequence from which the file is complete."},
	{name: "purged", kind: "UBIGINT", comment: "Internal: the last purge of deleted data that the file knows of."},
	{name: "tainted", kind: "BOOLEAN", comment: "Internal: whether the file was begun before that purge."},
}}

// sharedTables belong to no space.
var sharedTables = append([]sqlTable{
	{name: "spaces", comment: "Every version of every space, and the schema that has its tables.", columns: []sqlColumn{
		{name: "space", kind: "VARCHAR", comment: "The space's name."},
		{name: "version", kind: "INTEGER", comment: "The version, from 1."},
		{name: "schema", kind: "VARCHAR", comment: "The schema of the space's tables: the space's name, unless that name is already taken in SQL."},
		{name: "document", kind: "JSON", comment: "The version's definition: factors, levels, constraints, tasks."},
		{name: "sequence", kind: "UBIGINT", comment: "The change that added the version."},
	}},
	{name: "targets", comment: "The target distribution of each version of a space, with constraints applied.", columns: []sqlColumn{
		{name: "space", kind: "VARCHAR", comment: "The space's name."},
		{name: "version", kind: "INTEGER", comment: "The version, from 1."},
		{name: "factor", kind: "VARCHAR", comment: "The factor."},
		{name: "level", kind: "VARCHAR", comment: "The level."},
		{name: "share", kind: "DOUBLE", comment: "The level's share of all scenarios. The shares of a factor that may be absent sum to less than 1."},
		{name: "position", kind: "INTEGER", comment: "The level's position in the space, counted across all factors."},
	}},
	{name: "rounds", comment: "Every decision of every campaign: what to make next, and on which evidence.", columns: []sqlColumn{
		campaignColumn, roundColumn,
		{name: "space", kind: "VARCHAR", comment: "The campaign's space."},
		{name: "space_version", kind: "INTEGER", comment: "The version of the space that the round was decided under."},
		{name: "policy", kind: "VARCHAR", comment: "The policy that turned evidence into the round's mixture."},
		{name: "policy_version", kind: "INTEGER", comment: "Its version."},
		{name: "strategy", kind: "VARCHAR", comment: "The strategy that the policy names."},
		{name: "settings", kind: "MAP(VARCHAR, VARCHAR)", comment: "The campaign's generator settings: settings['fidelity']."},
		{name: "settings_for", kind: settingsRulesType, comment: "The campaign's other settings for some splits and slices, in order. The view lineage applies them to each sample."},
		{name: "evidence", kind: "VARCHAR", comment: "The digest of the evidence, NULL for a round without any."},
		{name: "evidence_key", kind: "VARCHAR", comment: "The object of the lake that holds the evidence."},
		{name: "evidence_sequence", kind: "UBIGINT", comment: "The catalogue sequence up to which outcomes were counted."},
		{name: "evidence_rows", kind: "BIGINT", comment: "The number of outcomes counted."},
		{name: "seed", kind: "UBIGINT", comment: "The campaign's seed."},
		{name: "step", kind: "DOUBLE", comment: "The step size, from the previous mixture (0) to the mixture that the evidence called for (1)."},
		{name: "kl", kind: "DOUBLE", comment: "The KL divergence of the mixture from the previous one, in nats. The tilt and the replay are exempt."},
		{name: "failure_rate", kind: "DOUBLE", comment: "The share of outcomes that failed; outcomes of older models are discounted. NULL without outcomes, or if the strategy reads none."},
		{name: "decided_at", kind: "TIMESTAMPTZ", comment: "When the round was decided."},
	}},
	{name: "components", comment: "The components of each round's mixture: the base, and the slices with samples of their own, with the reason.", columns: []sqlColumn{
		campaignColumn, roundColumn,
		{name: "split", kind: "VARCHAR", comment: splitColumn.comment}, componentColumn,
		{name: "slice", kind: "VARCHAR", comment: "The slice of its samples, as text; everything for the base."},
		{name: "share", kind: "DOUBLE", comment: "Its share of the split's samples, from 0 to 1."},
		{name: "quota", kind: "UBIGINT", comment: "The number of samples allotted to it."},
		{name: "source", kind: "VARCHAR", comment: "What an evaluation component is drawn from: target, mixture, probe or pinned; NULL for training."},
		{name: "rows", kind: "BIGINT", comment: "The number of the newest model's outcomes in the slice. This and the next five columns are NULL if no evidence was needed."},
		{name: "failures", kind: "BIGINT", comment: "The number of these outcomes that failed."},
		{name: "rate", kind: "DOUBLE", comment: "The failure rate that the decision used: smoothed, and including older models."},
		{name: "lift", kind: "DOUBLE", comment: "That rate as a multiple of the rate in deployment."},
		{name: "q", kind: "DOUBLE", comment: "The q-value: the false discovery rate at which the slice is significant (Benjamini-Hochberg)."},
		{name: "sentence", kind: "VARCHAR", comment: "The reason, in one sentence."},
		{name: "fixed", kind: "MAP(VARCHAR, VARCHAR)", comment: "The level, or range of levels, by factor: fixed['light']."},
		{name: "levels", kind: "MAP(VARCHAR, VARCHAR[])", comment: "The levels that the samples may have, by factor; a factor that is not listed may have any level."},
	}},
	{name: "requested", comment: "The number of training samples of each level that each round requested: the expected value over its components.", columns: []sqlColumn{
		campaignColumn, roundColumn,
		{name: "space", kind: "VARCHAR", comment: "The campaign's space."},
		{name: "factor", kind: "VARCHAR", comment: "The factor."},
		{name: "level", kind: "VARCHAR", comment: "The level."},
		{name: "samples", kind: "DOUBLE", comment: "The expected number of samples."},
	}},
	{name: "tilts", comment: "How sample scores moved the share of each level in the base of each tilted round.", columns: []sqlColumn{
		campaignColumn, roundColumn,
		{name: "models", kind: "VARCHAR[]", comment: "The model versions whose scores were used, as LINE@VERSION: their rows are in the table scores. Also the campaign's tilt_by, if it has one."},
		{name: "stratum", kind: "VARCHAR", comment: "The stratum that the shares apply to: everything, or one level of the stratifying factor, such as digit=4."},
		{name: "factor", kind: "VARCHAR", comment: "The factor."},
		{name: "level", kind: "VARCHAR", comment: "The level."},
		{name: "untilted", kind: "DOUBLE", comment: "Its share without the tilt, before constraints."},
		{name: "tilted", kind: "DOUBLE", comment: "Its share with the tilt, before constraints."},
	}},
	{name: "evidence_models", comment: "The model versions whose outcomes are in each round's evidence.", columns: []sqlColumn{
		campaignColumn, roundColumn,
		{name: "model_line", kind: "VARCHAR", comment: "The model's line."},
		{name: "model_version", kind: "VARCHAR", comment: "Its version."},
		{name: "age", kind: "UTINYINT", comment: "The number of later versions; 0 is the newest."},
		{name: "eval_set", kind: "VARCHAR", comment: "Only outcomes on this evaluation set count, in any of its versions; empty for all sets."},
		{name: "task", kind: "VARCHAR", comment: "Only outcomes of this task count; empty for all tasks."},
		{name: "metric", kind: "VARCHAR", comment: "The metric that defines failure; empty if the column correct does."},
	}},
	{name: "learned_from", comment: "What each campaign learns from, as of its latest round: the entries of learn_from.", columns: []sqlColumn{
		campaignColumn,
		{name: "entry", kind: "INTEGER", comment: "The entry's position, from 0."},
		{name: "space", kind: "VARCHAR", comment: "The campaign's space."},
		{name: "model_line", kind: "VARCHAR", comment: "The model line whose outcomes count."},
		{name: "eval_set", kind: "VARCHAR", comment: "The evaluation set that the entry names; empty if none."},
		{name: "task", kind: "VARCHAR", comment: "The task that the entry names; empty if none."},
		{name: "metric", kind: "VARCHAR", comment: "The metric that defines failure; empty if the column correct does."},
		{name: "better", kind: "VARCHAR", comment: "Whether lower or higher values of the metric are better; empty if it has no threshold."},
		{name: "threshold", kind: "DOUBLE", comment: "The value beyond which an outcome has failed; NULL if the column correct decides."},
	}},
	{name: "evaluated_on", comment: "The evaluation sets of each model version.", constraint: "PRIMARY KEY (space, model_line, model_version, eval_set)", columns: []sqlColumn{
		{name: "space", kind: "VARCHAR", comment: "The space of the outcomes."},
		{name: "model_line", kind: "VARCHAR", comment: "The model's line."},
		{name: "model_version", kind: "VARCHAR", comment: "Its version."},
		{name: "eval_set", kind: "VARCHAR", comment: "The evaluation set, as NAME or NAME@VERSION; empty for outcomes without a set."},
		{name: "first_post", kind: "TIMESTAMPTZ", comment: "When the first of these outcomes was posted."},
	}},
	{name: "parts", comment: "The objects of the lake that the rows of all spaces were read from.", columns: []sqlColumn{
		{name: "reference", kind: "UBIGINT", comment: "The sequence of the change that added the part."},
		{name: "kind", kind: "VARCHAR", comment: "The kind of its rows: outcomes, samples, verdicts, observations or scores."},
		{name: "space", kind: "VARCHAR", comment: "The space of the rows."},
		{name: "key", kind: "VARCHAR", comment: "The object's name in the lake."},
		{name: "digest", kind: "VARCHAR", comment: "The digest of its bytes."},
		{name: "rows", kind: "BIGINT", comment: "The number of rows, including voided ones."},
		{name: "added_at", kind: "TIMESTAMPTZ", comment: "When it was added."},
		{name: "_first", kind: "UBIGINT", comment: "Internal: the sequence of the first change whose rows it contains."},
	}},
	talliesTable,
}, assetTables...)

// campaignModelsView documents the view campaign_models; see campaignModels.
var campaignModelsView = sqlTable{name: "campaign_models", view: true, comment: "The model versions and evaluation sets that each campaign is judged by. The views judged and examined are built on it.", columns: []sqlColumn{
	campaignColumn,
	{name: "entry", comment: "The position in learn_from that the version counts for, from 0."},
	{name: "space", comment: "The campaign's space."},
	{name: "model_line", comment: "The model's line."},
	{name: "model_version", comment: "Its version."},
	{name: "eval_set", comment: "A set that the version was evaluated on, as NAME or NAME@VERSION; empty for outcomes without a set."},
	{name: "task", comment: "The task that the entry names; empty if none."},
	{name: "metric", comment: "The metric that defines failure; empty if the column correct does."},
	{name: "better", comment: "Whether lower or higher values of the metric are better; empty if it has no threshold."},
	{name: "threshold", comment: "The value beyond which an outcome has failed; NULL if the column correct decides."},
	{name: "counts", comment: "Whether outcomes on this set affect the campaign's decisions."},
	{name: "made", comment: "The campaign that made the set's evaluation samples, or else this campaign."},
	{name: "first_post", comment: "When the first outcome on the set was posted."},
	{name: "age", comment: "The number of the campaign's later versions; 0 is the newest."},
}}

// examinedView, judgedView and lineageView are in the schema of each space. In the first two, all columns of outcomes
// follow the columns listed here.
var (
	examinedView = sqlTable{name: "examined", view: true, comment: "The outcomes of each campaign's models on any evaluation set: those of judged, and those that affect no decision, such as outcomes on a held-out test set.",
		columns: []sqlColumn{
			{name: "campaign", comment: "The campaign that is judged by the outcome."},
			{name: "entry", comment: "The position in learn_from that the outcome counts for, from 0. An outcome that matches several entries has a row for each."},
			{name: "age", comment: "The number of the campaign's model versions after the evaluated one; 0 is the newest."},
			{name: "made", comment: "The campaign that made the evaluation sample, or else this campaign."},
			{name: "failed", comment: "Whether the model failed: by the entry's metric if that has a threshold, else by correct."},
			{name: "counts", comment: "Whether the outcome affects the campaign's decisions."},
		}}
	judgedView = sqlTable{name: "judged", view: true, comment: "The outcomes by which each campaign is judged, as decisions, forecasts and reports count them.",
		columns: examinedView.columns[:5]}
	lineageView = sqlTable{name: "lineage", view: true, comment: "The causes of each sample: its round, the round's policy and evidence, and the outcomes in that evidence, one row per outcome. " +
		"For a component that fixes no factor, these are all outcomes of the round's evidence. lineage_of(DIGEST) returns the rows of one sample, and is faster."}
)
