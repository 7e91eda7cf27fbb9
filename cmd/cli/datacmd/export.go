package datacmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/dataset/files/export"
	"hone/dataset/lake"
	"hone/internal/humanize"
)

func exportFlags() []cli.Flag {
	return []cli.Flag{
		flags.String("to",
			"write to `DIR` (new, or holding an earlier attempt of the same export) or to s3://BUCKET/PREFIX"),
		flags.StringWithDefault("format", "webdataset",
			"the `LAYOUT`: webdataset, parquet, jsonl, imagefolder, files, coco, yolo or yolo-seg"),
		flags.StringWithDefault("order", export.OrderShuffled,
			"the sample `ORDER`: shuffled, or made (by round and component)"),
		&cli.Int64Flag{Name: "order-seed", Usage: "shuffle with the seed `N`"},
		flags.String("shard-by",
			"write separate shards for each level of `FACTOR`, named NAME-LEVEL-000000 (webdataset, parquet and jsonl)"),
		flags.OptionalInt("shard-samples", "at most `N` samples per shard",
			"enough shards for 8 readers, up to 10,000 samples each"),
		flags.Int("shard-size", 256, "limit each shard to about `MIB` of samples"),
	}
}

func exportCommand() *cli.Command {
	return &cli.Command{
		Name:      "export",
		Usage:     "export a dataset version as WebDataset, Parquet, JSON Lines, image folders, COCO or YOLO",
		ArgsUsage: "NAME[@VERSION]",
		Description: `All data is checked against the version's manifest during the export. Files get their final name
only when complete, and dataset.json is written last. After a crash or a full disk, the same command
resumes from the complete shards; after success, it verifies them. Samples are shuffled, so any
shard or part of a shard is representative.

webdataset: NAME-000000.tar, ... with each sample's files, and its metadata (scenario, importance
weight, seed, ...) as KEY.hone.json.

parquet: NAME-000000.parquet, ... with one row per sample, one column per factor as in the SQL table
samples, and one per file (image.png becomes image_png), as text, JSON or BLOB. All shards have the
same columns, so pandas, polars and DuckDB read DIR as one table.

jsonl: NAME-000000.jsonl, ... for samples of text, as TRL and datasets read them. A conversation is
under messages, any other file under its name (prompt.txt becomes prompt), and the metadata under hone.

coco: images/KEY.png, ... and annotations.json, built from boxes.json, keypoints.json and mask.png,
or from imported COCO and YOLO labels. yolo: images/, labels/ and data.yaml; yolo-seg has polygons
in place of boxes. Class IDs are the same in all exports of a space, except that the data of a
project's experiment keep those of its training.

imagefolder: CLASS/KEY.png, ... by class.txt, the campaign's quota_by, or the factor label.

files: images/KEY.png, masks/KEY.png, NAME/KEY.EXT for any other file, and the texts in labels.txt.

The export's metadata is written next to DIR, in DIR.about. In a project folder, the command starts
the project's server if none is running.

Examples:
   hone dataset export loop@12 --to ./loop-12
   hone dataset export loop --format parquet --to ./table
   hone dataset export loop --to s3://sets/loop`,
		Flags:  exportFlags(),
		Action: runExport,
	}
}

func runExport(ctx context.Context, cmd *cli.Command) error {
	options, err := readExportOptions(cmd)
	if err != nil {
		return err
	}

	dataset, err := namedDataset(ctx, cmd)
	if err != nil {
		return err
	}
	options.OmitWithdrawn = !strings.Contains(cmd.Args().First(), "@")
	description, err := exportDataset(ctx, cmdutil.RetryingClient(cmd), dataset, options, cmd.ErrWriter)
	if err != nil {
		return err
	}
	return cmdutil.Show(cmd, description, func(w io.Writer) { writeExported(w, description) })
}

func readExportOptions(cmd *cli.Command) (export.Options, error) {
	options := export.Options{
		Dir:          cmd.String("to"),
		Format:       cmd.String("format"),
		ShardSamples: cmd.Int("shard-samples"),
		ShardBytes:   int64(cmd.Int("shard-size")) << 20,
		Order:        cmd.String("order"),
		OrderSeed:    cmd.Int64("order-seed"),
		ShardBy:      cmd.String("shard-by"),
	}
	if err := cmdutil.RequireFlags(cmd, "to"); err != nil {
		return options, err
	}

	if cmd.IsSet("shard-samples") && options.ShardSamples == 0 {
		return options, usage.Errorf("--shard-samples must be at least 1")
	}
	if err := options.Validate(); err != nil {
		return options, usage.Errorf("%v", err)
	}
	return options, nil
}

// exportDataset starts or resumes an export and shows its progress.
func exportDataset(
	ctx context.Context, client *api.Client, dataset api.Dataset, options export.Options, stderr io.Writer,
) (*export.Description, error) {
	if strings.HasPrefix(options.Dir, "s3://") {
		scratch, err := os.MkdirTemp("", "hone-bucket-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(scratch)

		// Open the parent of the prefix, so that the export also reaches the sibling PREFIX.about.
		options.Dir = strings.TrimRight(options.Dir, "/")
		files, err := lake.OpenFiles(scratch, options.Dir[:strings.LastIndexByte(options.Dir, '/')])
		if err != nil {
			return nil, err
		}
		defer files.Close()
		options.Remote = files
	}

	if dataset.Unweighted {
		fmt.Fprintln(stderr, "Samples with exact values or submitted scenarios have no importance weights: "+
			"the export has 1 in their place.")
	}

	if len(options.Numbering.Classes) == 0 {
		var err error
		options.Numbering, err = export.DatasetNumbering(ctx, client, &dataset)
		if err != nil {
			return nil, err
		}
	}

	e, err := export.Open(ctx, client, dataset, options)
	if err != nil {
		return nil, err
	}
	defer e.Close()

	bar := cmdutil.NewProgressBar(stderr, "samples exported", dataset.Samples-int64(len(options.LeftOut(&dataset))))
	defer bar.Close()
	return e.Run(ctx, export.Progress{Exported: bar.Set, Note: bar.Note})
}

func writeExported(w io.Writer, e *export.Description) {
	cmdutil.WriteFields(w,
		"dataset", e.Dataset,
		"directory", e.Dir,
		"described in", e.MetadataDir,
		"format", e.Format,
		"samples", humanize.Thousands(e.Samples),
		"shards", cmdutil.Digits(len(e.Shards)),
		"sharded by", e.ShardBy,
		"size", humanize.Size(e.Bytes),
		"manifest", e.Manifest.String(),
		"advisory", e.Advisory)
}
