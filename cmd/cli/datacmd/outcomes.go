package datacmd

import (
	"slices"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/deletecmd"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/tableinput"
	"hone/loop"
)

// OutcomesCommand returns `hone outcomes`.
func OutcomesCommand() *cli.Command {
	return &cli.Command{
		Name:  "outcomes",
		Usage: "post, summarize and delete per-example evaluation results",
		Commands: []*cli.Command{{
			Name:      "push",
			Usage:     "post outcomes or sample scores from a table",
			ArgsUsage: "FILE|-",
			Flags: slices.Concat([]cli.Flag{
				pushSpaceFlag(),
				flags.String("model", "the model version, `LINE@VERSION`"),
				flags.String("task", "the model's `TASK`; required if the space declares several"),
				flags.String("eval-set", "the evaluation set that the rows come from, `NAME[@VERSION]`"),
				flags.Strings("trained-on", "the `DATASET[@VERSION]` that the model was trained on; repeatable"),
				flags.String("run", "the job's `ID`; identical files with the same ID are deduplicated"),
				flags.String("key", "the Idempotency-`KEY`; a file pushed twice under one key counts once"),
				flags.String("observed-by",
					"also count the examples as observations from `SOURCE`, once across all models; they must be real and representative of deployment"),
				flags.String("score",
					"post sample scores instead of outcomes, from the `COLUMN` that rates each training sample's usefulness"),
				flags.String("ground-truth",
					"the `PATH` of the labelled data for predictions: class folders, annotated images, masks or a COCO file"),
				flags.String("classes", "the `CLASSES` in the order in which the trainer numbers them, comma-separated"),
				flags.String("printed", "read FILE as printed output, with a `PATTERN` such as 'test accuracy {top1}%'"),
				flags.Bool("skip-unlabelled", "leave out the rows whose label is blank, or a word such as pending"),
			}, pushFlags(loop.EpochColumns)),
			Description: "FILE is " + tableinput.Formats + `.

It has one row per evaluated example. One column names the example, one says whether the model was
correct (or holds a metric of its task), and columns named after factors give the scenario; an empty
value means unknown. A row may instead name a sample that Hone generated. The COLUMN flags list the
other supported columns; a column that has the default name needs no flag. NDJSON may nest the
factors: {"example":"a17","scenario":{"light":"low"},"correct":false}.

FILE may instead be what a trainer writes: a classification report, a confusion matrix, rows with
counts, metrics by class, a log, or COCO's results. The command says how it has read such a file.
For TensorBoard, W&B and MLflow, it may be a folder; --sheet run=NAME,val chooses a run and a set.

The post is atomic. More than 500,000 rows are posted in chunks, each of which is atomic. For an
imported evaluation set (hone import), a row names an example and Hone fills in its scenario. With
--score, each row has a training sample's digest and its score (higher is more useful); other
columns are ignored.

Example:
   hone outcomes push rows.ndjson --space shapes --model detector@7 --eval-set field@3 --key nightly-7
   hone outcomes push evals.xlsx --space shapes --model detector@7 --example image_id --group clip --correct prediction_ok --ignore score
   hone outcomes push predictions.json --space shapes --model detector@7 --eval-set val --ground-truth real/val
   hone outcomes push scores.csv --space shapes --model detector@7 --score usefulness`,
			Action: cmdutil.OneArg("FILE", pushOutcomes),
		}, {
			Name:      "show",
			Usage:     "show a model version's failure rates and missing values, by factor",
			ArgsUsage: "LINE@VERSION",
			Flags: []cli.Flag{
				flags.OptionalString("space", "the `SPACE` of the outcomes", "the only space"),
				flags.String("task", "only outcomes of the `TASK`"),
				flags.String("eval-set", "only outcomes of `NAME[@VERSION]`"),
			},
			Description: `An outcome with an unknown factor still counts for its known factors. A higher failure rate where a
factor is unknown means that missing values hide failures.

Example:
   hone outcomes show detector@7 --space shapes --eval-set field`,
			Action: cmdutil.OneArg("LINE@VERSION", showOutcomes),
		}, deletecmd.OutcomesCommand()},
	}
}
