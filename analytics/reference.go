package analytics

import (
	"cmp"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// The definitions in this file create the SQL tables, provide their comments in DuckDB, and generate docs/sql.md.

// sqlColumn is a column of a table or view. Most rows are copied from parts (Parquet files in the lake) by an
// INSERT ... SELECT in which the part is named p. selectExpr, partColumn and optional describe that copy.
type sqlColumn struct {
	name string
	// sqlType is the type, or the whole column definition after the name.
	sqlType string
	comment string
	// selectExpr is the expression that computes the value from a row p of a part. Empty means the part's
	// column of the same name.
	selectExpr string
	// partColumn is the part's column that selectExpr reads. Empty means the column of the same name.
	partColumn string
	// optional columns are NULL for the rows of a part that lacks them.
	optional bool
	// renamable means that the column is renamed if the space uses its name for a factor, label or metric.
	renamable bool
}

// Constructors of the columns that need only a name and a comment, by SQL type.
var (
	varcharColumn   = columnOfType("VARCHAR")
	integerColumn   = columnOfType("INTEGER")
	bigintColumn    = columnOfType("BIGINT")
	ubigintColumn   = columnOfType("UBIGINT")
	doubleColumn    = columnOfType("DOUBLE")
	booleanColumn   = columnOfType("BOOLEAN")
	timestampColumn = columnOfType("TIMESTAMPTZ")
	textListColumn  = columnOfType("VARCHAR[]")
	textMapColumn   = columnOfType("MAP(VARCHAR, VARCHAR)")
	jsonColumn      = columnOfType("JSON")
	// viewColumn has no type of its own: the view's query determines it.
	viewColumn = columnOfType("")
)

// Comments of the columns that name an entry's task, and say how failure is defined.
const (
	taskComment      = "The task that the entry names; empty if none."
	metricComment    = "The metric that defines failure; empty if the column correct does."
	betterComment    = "Whether lower or higher values of the metric are better; empty if it has no threshold."
	thresholdComment = "The value beyond which an outcome has failed; NULL if the column correct decides."
)

// Columns that several tables or views define alike.
var (
	versionColumn       = integerColumn("version", "The version, from 1.")
	spaceNameColumn     = varcharColumn("space", "The space's name.")
	campaignSpaceColumn = varcharColumn("space", "The campaign's space.")
	modelVersionColumn  = varcharColumn("model_version", "Its version.")
	modelLineColumn     = varcharColumn("model_line", "The model's line.")
	levelNameColumn     = varcharColumn("level", "The level.")
	factorColumn        = varcharColumn("factor", "The factor.")
	splitNameColumn     = varcharColumn("split", splitColumn.comment)
	assetDigestColumn   = varcharColumn("digest", "The asset's digest.")
	changeReasonColumn  = varcharColumn("reason", "The reason given for the change.").nullIfEmpty()
	campaignViewColumn  = viewColumn("campaign", "The campaign.")
	generatorViewColumn = viewColumn("generator", "The generator, as NAME@VERSION.")
	moneyColumn         = viewColumn("money", "Their cost; NULL if the campaign sets no price for generation.")
	currencyColumn      = viewColumn("currency", "The currency of money.")
)

func columnOfType(kind string) func(name, comment string) sqlColumn {
	return func(name, comment string) sqlColumn {
		return sqlColumn{name: name, sqlType: kind, comment: comment}
	}
}

// optionalInPart returns the column as an optional one.
func (c sqlColumn) optionalInPart() sqlColumn {
	c.optional = true
	return c
}

// nullIfEmpty returns the column with NULL in place of an empty text.
func (c sqlColumn) nullIfEmpty() sqlColumn { return c.from("nullif(p." + c.name + ", '')") }

// emptyIfNull returns the list column c, with an empty list in place of NULL.
func (c sqlColumn) emptyIfNull() sqlColumn { return c.from("coalesce(p." + c.name + ", [])") }

// fromField returns c as the copy of a part's column that has another name.
func (c sqlColumn) fromField(partColumn string) sqlColumn {
	c.partColumn = partColumn
	return c.from("p." + partColumn)
}

// asRenamable returns c as a renamable column.
func (c sqlColumn) asRenamable() sqlColumn {
	c.renamable = true
	return c
}

// from returns the column with an expression that computes its value from a row p of a part.
func (c sqlColumn) from(source string) sqlColumn {
	c.selectExpr = source
	return c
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
	columns := lists.Map(t.columns, func(c sqlColumn) string { return ident(c.name) + " " + c.sqlType })
	if t.constraint != "" {
		columns = append(columns, t.constraint)
	}
	prefix := "CREATE TABLE "
	if t.temporary {
		prefix = "CREATE TEMP TABLE "
	}
	return prefix + t.name + "(" + sqlList(columns) + ")"
}

// changeTime is not SQL. It stands in for the selectExpr of a column that holds the time of the change that added
// the row.
const changeTime = "$at"

// Columns that several tables have.
var (
	campaignColumn  = varcharColumn("campaign", "The campaign.")
	roundColumn     = integerColumn("round", "The campaign's round, from 1.")
	splitColumn     = varcharColumn("split", "The split: train or evaluation.").fromField("domain")
	componentColumn = integerColumn("component", "The component of the round's mixture, from 0 in each split.")
	indexColumn     = ubigintColumn("index", "The sample's index in its component, from 0. It determines the scenario.")
	workerColumn    = varcharColumn("worker", "The worker that made it.")
	generatorColumn = varcharColumn("generator", "The generator that made it, as NAME@VERSION.")
	scoresColumn    = jsonColumn("scores",
		"The gates' measurements, keyed by gate.score: scores->>'sharp.variance'. NULL if there are none.").
		from("try_cast(p.scores AS JSON)").optionalInPart()
)

// groupHash replaces the group name when outcomes are counted. Names are long: reading ten million takes as long as
// reading the codes of twenty factors.
var groupHash = sqlColumn{
	name:       "_group",
	sqlType:    "UBIGINT",
	partColumn: "group",
	selectExpr: `hash(p."group")`,
	comment:    "Internal: a hash of the group's name.",
}

// digestPrefix returns the lookup column for samples, computed from the part's digest column. Characters 8 to 23 of a
// digest are the 16 hexadecimal digits after "sha256:".
func digestPrefix(digest string) sqlColumn {
	return sqlColumn{
		name:       "_digest",
		sqlType:    "UBIGINT",
		partColumn: digest,
		selectExpr: "('0x' || substring(p." + digest + ", 8, 16))::UBIGINT",
		comment:    "Internal: the first 64 bits of the digest, for lookups that are ten times faster.",
	}
}

// These tables are in the schema of each space. The space's own columns precede the columns listed here.
var (
	outcomesTable = sqlTable{
		name:    string(loop.OutcomeParts),
		columns: append(toSQLColumns(loop.OutcomeColumns), groupHash),
		comment: "Evaluation results: one row per evaluated example, as posted. Until a model version is sealed, an example that was posted again has several rows.",
	}
	correctionsTable = sqlTable{
		name:    string(loop.CorrectionParts),
		columns: outcomesTable.columns,
		comment: "Results that were posted after a seal, and differ from the sealed outcomes. Rounds and verdicts ignore them.",
	}
	observationsTable = sqlTable{
		name:    string(loop.ObservationParts),
		columns: toSQLColumns(loop.ObservationColumns),
		comment: "Observations of deployment: one row per observed item, or per combination with its count, as posted.",
	}
	scoresTable = sqlTable{
		name:    string(loop.ScoreParts),
		columns: append(toSQLColumns(loop.ScoreColumns), digestPrefix("sample")),
		comment: "How useful training samples are: one row per sample and model version, with the sample's factors. Until a model version is sealed, a sample that was scored again has several rows.",
	}
	samplesTable = sqlTable{
		name:    string(loop.SampleParts),
		comment: "The committed samples, generated or imported.",
		columns: []sqlColumn{
			varcharColumn("digest", "The digest of the sample's bytes: sha256: and 64 hexadecimal digits."),
			varcharColumn("campaign", "The campaign that it was made for; for an imported sample, the dataset."),
			integerColumn("round", "The campaign's round, from 1; for an imported sample, the dataset's version that added it."),
			componentColumn, indexColumn,
			integerColumn("attempt", "The number of earlier attempts at this index that gates rejected."),
			ubigintColumn("seed", "The generator's random seed."),
			doubleColumn("importance_weight",
				"The scenario's density in the target divided by its density in the round's mixture. "+
					"Weight samples by it for estimates about deployment at the time of their round; "+
					"weights: present does not change it. "+
					"NULL for the training samples of a round with exact values or submitted scenarios.").
				from("nullif(p.importance_weight, 0)"),
			splitColumn, workerColumn, generatorColumn,
			timestampColumn("committed_at", "When it was committed.").from(changeTime),
			varcharColumn("pack", "The tar or tar.zst object in the lake that holds its bytes."),
			bigintColumn("offset", "The sample's byte offset in the uncompressed pack."),
			bigintColumn("length", "The sample's length in bytes.").asRenamable(),
			doubleColumn("millis", "Generation time, in milliseconds.").optionalInPart(),
			scoresColumn,
			varcharColumn("example", "The name of an imported sample; NULL for a generated one.").optionalInPart(),
			varcharColumn("origin", "Whether an imported sample is real or synthetic; NULL for a generated one.").
				optionalInPart(),
			varcharColumn("gates",
				"The gates that it passed, as NAME@VERSION joined by commas; NULL without gates, and for samples of releases that did not store them.").
				fromField("_gates").optionalInPart().asRenamable(),
			judgeColumn,
			varcharColumn("label_json", "A generated sample's label.json of at most 1 KiB, as in label_json->>'class'; otherwise NULL.").
				fromField("_label").optionalInPart().asRenamable(),
			varcharColumn("_content", "Internal: the digest of an imported sample's input, without its labels.").
				optionalInPart(),
			{
				name:       "_assets",
				sqlType:    "INTEGER[]",
				selectExpr: "string_split(p._assets, ',')::INTEGER[]",
				optional:   true,
				comment:    "Internal: the positions of its assets in its space's list.",
			},
			digestPrefix("digest"), lengthCopy,
		},
	}
	verdictsTable = sqlTable{
		name:    string(loop.VerdictParts),
		comment: "Gate rejections: one row per rejected attempt. The index was retried with a new seed.",
		columns: []sqlColumn{
			campaignColumn, roundColumn, componentColumn, indexColumn,
			integerColumn("attempt", "The attempt that was rejected, from 0."),
			splitColumn, workerColumn, generatorColumn,
			varcharColumn("gate", "The gate that rejected it."),
			varcharColumn("reason", "The reason that the gate gave."),
			doubleColumn("millis", "Generation time, in milliseconds; NULL if unknown.").optionalInPart(),
			scoresColumn,
			judgeColumn,
			varcharColumn("digest", "The digest of the attempt's bytes if they are kept for review; otherwise NULL.").
				optionalInPart(),
			varcharColumn("pack",
				"The tar object in the lake that holds the kept bytes. It holds only rejected attempts.").
				optionalInPart(),
			bigintColumn("offset", "The byte offset of the kept bytes in the pack.").optionalInPart(),
			bigintColumn("length", "The length of the kept bytes.").optionalInPart().asRenamable(),
			varcharColumn("_gates", "Internal: the versions of the campaign's gates, for a kept attempt.").
				optionalInPart(),
			timestampColumn("judged_at", "When the rejection was recorded.").from(changeTime),
			lengthCopy,
		},
	}
)

// A space may give a factor the name of a renamable built-in column, which then gets another name in the table. The
// built-in value is found as follows:
//
//	column  in a part  in the table
//	gates   _gates     under layout.builtinName("gates"); judge is alike
//	length  length     under layout.builtinName("length"), and always as the copy _length

// copyOf returns an internal copy of a column whose name a factor may take (see [space.SharedColumn]). Hone's own
// queries read the copy, whose name is the same in every space.
func copyOf(c sqlColumn) sqlColumn {
	return sqlColumn{
		name:       "_" + c.name,
		sqlType:    c.sqlType,
		partColumn: cmp.Or(c.partColumn, c.name),
		selectExpr: c.selectExpr,
		optional:   c.optional,
		comment:    "Internal: the built-in column " + c.name + ", even if a factor has its name.",
	}
}

var lengthCopy = copyOf(sqlColumn{name: "length", sqlType: "BIGINT", selectExpr: "p.length", optional: true})

var judgeColumn = varcharColumn("judge", "The gate machine that judged it; NULL if the server did.").
	fromField("_judge").optionalInPart().asRenamable()

// partTables are the tables that the rows of parts go into, by the kind of part.
var partTables = map[loop.PartKind]*sqlTable{
	loop.OutcomeParts:     &outcomesTable,
	loop.SampleParts:      &samplesTable,
	loop.VerdictParts:     &verdictsTable,
	loop.ObservationParts: &observationsTable,
	loop.ScoreParts:       &scoresTable,
	loop.CorrectionParts:  &correctionsTable,
	loop.EpochParts:       &epochOutcomesTable,
}

// partKinds are the keys of partTables, in a fixed order.
var partKinds = []loop.PartKind{
	loop.OutcomeParts,
	loop.SampleParts,
	loop.VerdictParts,
	loop.ObservationParts,
	loop.ScoreParts,
	loop.CorrectionParts,
	loop.EpochParts,
}

// internalColumns are the last columns of each table in partTables.
var internalColumns = []sqlColumn{
	ubigintColumn("_reference", "Internal: the sequence of the change that added the row's part."),
	{name: "_row", sqlType: "UINTEGER", comment: "Internal: the row's position in its part."},
	ubigintColumn(loop.SequenceColumn, "Internal: the sequence of the change that first added the row."),
}

// toSQLColumns converts outcome column definitions to table columns.
func toSQLColumns(list []loop.OutcomeColumn) []sqlColumn {
	var columns, copies []sqlColumn
	for i := range list {
		from := &list[i]
		if from.Said { // an input-only column, which no table stores
			continue
		}

		c := sqlColumn{
			name:       from.Name,
			comment:    from.Doc,
			partColumn: from.PartName(),
			optional:   from.Optional,
			renamable:  from.Yields(),
		}
		c.selectExpr = "p." + ident(c.partColumn)
		switch from.Type {
		case loop.OutcomeText:
			c.sqlType = "VARCHAR"
			if from.Optional {
				c.selectExpr = "nullif(" + c.selectExpr + ", '')"
			}
		case loop.OutcomeTruth:
			c.sqlType = "BOOLEAN"
		case loop.OutcomeNumber:
			c.sqlType = "DOUBLE"
		case loop.OutcomeExact:
			// A part stores such a number as an integer of millionths. Dividing here, then multiplying and rounding for
			// evidence, restores the same integers: the columns' bounds are well within the precision of a DOUBLE.
			c.sqlType = "DOUBLE"
			c.selectExpr += "::DOUBLE / 1000000"
		case loop.OutcomeWhole:
			c.sqlType = "BIGINT"
		case loop.OutcomeTime:
			c.sqlType = "TIMESTAMPTZ"
			c.selectExpr = "make_timestamptz(" + c.selectExpr + ")"
		case loop.OutcomeMoment: // the time of the change, not a value of the part
			c.sqlType = "TIMESTAMPTZ"
			c.selectExpr = changeTime
		}

		if space.SharedColumn(c.name) || c.name == "captured_at" || c.name == "captured_by" {
			copies = append(copies, copyOf(c))
			c.renamable = true
		}
		columns = append(columns, c)
	}

	return append(columns, copies...)
}

// examinedView, judgedView and lineageView are in the schema of each space. In the first two, all columns of outcomes
// follow the columns listed here.
var (
	examinedView = sqlTable{
		name:    "examined",
		view:    true,
		comment: "The outcomes of each campaign's models on any evaluation set: those of judged, and those that affect no decision, such as outcomes on a held-out test set, and those of outranked trials.",
		columns: []sqlColumn{
			viewColumn("campaign", "The campaign that is judged by the outcome."),
			viewColumn("entry",
				"The position in learn_from that the outcome counts for, from 0. An outcome that matches several entries has a row for each."),
			viewColumn("age", "The number of the campaign's model versions after the evaluated one; 0 is the newest. NULL for an outranked trial."),
			viewColumn("made", "The campaign that made the evaluation sample, or else this campaign."),
			trainedRoundColumn, trainingParametersColumn,
			viewColumn("failed",
				"Whether the model failed: by the entry's metric if that has a threshold, else by correct."),
			viewColumn("counts", "Whether the outcome affects the campaign's decisions."),
		},
	}
	judgedView = sqlTable{
		name:    "judged",
		view:    true,
		comment: "The outcomes by which each campaign is judged, as decisions, forecasts and reports count them.",
		columns: examinedView.columns[:len(examinedView.columns)-1], // without the last column, counts
	}
	lineageView = sqlTable{
		name: "lineage",
		view: true,
		comment: "The causes of each sample: its round, the round's policy and evidence, and the outcomes in that evidence, one row per outcome. " +
			"For a component that fixes no factor, these are all outcomes of the round's evidence. lineage_of(DIGEST) returns the rows of one sample, and is faster.",
	}
)
