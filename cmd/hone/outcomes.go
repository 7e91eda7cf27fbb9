package main

import (
	"cmp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/loop"
)

func outcomesCommand() *cli.Command {
	return &cli.Command{
		Name:  "outcomes",
		Usage: "how a model version did, row by row",
		Subcommands: []*cli.Command{{
			Name:      "push",
			Usage:     "post outcomes or sample scores from a table",
			ArgsUsage: "FILE|-",
			Flags: slices.Concat([]cli.Flag{
				&cli.StringFlag{Name: "space", Usage: "the `SPACE` whose factors the rows name"},
				&cli.StringFlag{Name: "model", Usage: "the model version, `LINE@VERSION`"},
				&cli.StringFlag{Name: "task", Usage: "the `TASK`, what the model was asked; needed where the space declares several tasks"},
				&cli.StringFlag{Name: "eval-set", Usage: "what the rows were drawn from, `NAME[@VERSION]`"},
				&cli.StringSliceFlag{Name: "trained-on", Usage: "the `DATASET[@VERSION]` that the model was trained on; may be given several times"},
				&cli.StringFlag{Name: "run", Usage: "the job, as `ID`; with it, an equal file is a duplicate"},
				&cli.StringFlag{Name: "key", Usage: "the Idempotency-`KEY`; a file pushed twice under one key counts once"},
				&cli.StringFlag{Name: "observed-by", Usage: "the examples are real, and a fair sample of deployment as `SOURCE` saw it: they count as observations, too, once for all models"},
				&cli.StringFlag{Name: "score", Usage: "post sample scores instead of outcomes: the `COLUMN` that says how useful each training sample is"},
			}, columnFlags(loop.OutcomeColumns), []cli.Flag{
				&cli.StringSliceFlag{Name: "ignore", Usage: "`COLUMNS` that are no part of an outcome, divided by commas; '*' is all such"},
				&cli.StringFlag{Name: "format", Usage: "`FORMAT` of standard input, where it does not show it: " + strings.Join(rowFormats, ", ")},
			}, readingFlags()),
			Description: "FILE is " + tableFormats + ", one row per evaluated example: a column names the example,\n" +
				"one says whether the model was right (or holds a metric of its task), and each that is called as a factor is says what\n" +
				"the example shows; an empty value is unknown. A row may name a sample that Hone made instead; the flags of a COLUMN\n" +
				"say what else it may have, and a column that is called so needs no flag. NDJSON may hold the factors in \"scenario\": {\"example\":\"a17\",\"scenario\":{\"light\":\"low\"},\"correct\":false}.\n" +
				"All rows count, or none; more than 500,000 are posted in pieces, each of which does.\n" +
				"Of an imported eval set (hone import) a row names an example, and what it shows is filled in.\n" +
				"With --score, a row has the digest of a training sample and its score, higher being more useful; other columns are ignored.\n\n" +
				"Example:\n   hone outcomes push rows.ndjson --space shapes --model detector@7 --eval-set field@3 --key nightly-7\n" +
				"   hone outcomes push evals.xlsx --space shapes --model detector@7 --example image_id --group clip --correct prediction_ok --ignore score\n" +
				"   hone outcomes push scores.csv --space shapes --model detector@7 --score usefulness",
			Action: pushOutcomes,
		}, {
			Name:      "show",
			Usage:     "how much is known of a model version's outcomes, and how often it fails, by factor",
			ArgsUsage: "LINE@VERSION",
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "space", Usage: "the `SPACE` of the outcomes"},
				&cli.StringFlag{Name: "task", Usage: "only outcomes of the `TASK`"},
				&cli.StringFlag{Name: "eval-set", Usage: "only outcomes of `NAME[@VERSION]`"},
			},
			Description: "An outcome whose value of a factor is unknown counts where it is known. If it fails more often where the value is unknown\n" +
				"than where it is known, what is not recorded hides failures.\n\n" +
				"Example:\n   hone outcomes show detector@7 --space shapes --eval-set field",
			Action: showOutcomes,
		}},
	}
}

// columnFlags are one for each column of outcomes or observations that a row may have: which column of the
// table holds it.
func columnFlags(columns []loop.OutcomeColumn) []cli.Flag {
	usage := map[string]string{
		"example": "the `COLUMN` that names the example; of several, divided by commas, all together do",
		"group":   "the `COLUMN` whose value rows that are not independent share, such as a clip",
		"unseen":  "the `COLUMN` that is true where a training sample was evaluated before the model was trained on it",
		"correct": "the `COLUMN` that says whether the model was right, or two that are compared: label=predicted",
	}
	var flags []cli.Flag
	for _, c := range columns {
		if c.Set != nil {
			flags = append(flags, &cli.StringFlag{Name: columnFlag(c.Name), Usage: cmp.Or(usage[c.Name], "the `COLUMN` that holds the "+c.Name), DefaultText: c.Name})
		}
	}
	return flags
}

func columnFlag(column string) string { return strings.ReplaceAll(column, "_", "-") }
