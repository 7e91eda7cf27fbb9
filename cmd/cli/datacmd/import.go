package datacmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/period"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/cmd/cli/tableinput"
	"hone/dataset/files/importing"
	"hone/dataset/files/tablefile"
	"hone/internal/cleanup"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/runner/project"
)

// ImportCommand returns `hone import`.
func ImportCommand() *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "import existing labelled data as a dataset",
		ArgsUsage: "PATH|-",
		Description: `PATH is a folder or a table. Supported table formats: ` + tableinput.Formats + `.

In a table, each row is an example. Columns named after the space's factors give its scenario. The
column path (or file, file_name, image; see --path) names its file. The example is named after that
file, or by the column example (see --id). The other columns are stored in its label.json; CSV
values are stored as strings.

In a folder, files that differ only in their extension form one example: a/b.png and a/b.json are
a/b, and frame_0.5.png is frame_0.5. Factors are read from a/b.json. A word before the extension
names a member, as in x.seg.png, if x.png exists too or most examples have that word; --members sets
these words explicitly. Siblings of a folder named images hold more files of the same examples:
labels/a.txt and masks/a.png belong to images/a.jpg. Folders named after a factor's levels set that
factor.

With a COCO annotation file, each of its images is an example. If the folder has a metadata.csv,
.jsonl or .parquet with a column file_name, that table is imported. YOLO labels take their class
names from data.yaml or classes.txt. Boxes are also read from Pascal VOC, KITTI, LabelMe, CVAT,
tables of boxes, Replicator's BasicWriter and Unity's SOLO. Hidden files are skipped, and other
unused files are counted with their reasons.

An example with a damaged, empty or half-transferred file, or with a dead link, is left out and
named. Import the folder again when the file is whole.

Missing values, and values that match no level, are counted as unknown. Importing the same content
again has no effect; different content becomes the next version. Afterwards, post outcomes with
--eval-set NAME@VERSION: each row names an example, and Hone fills in its scenario.

Examples:
   hone import photos/ --space shapes --name real-eval
   hone import labels.parquet --root photos --id image_id --space shapes --name real-eval
   hone import today/ --space shapes --name photographs --expires 30d`,
		Flags: append([]cli.Flag{
			flags.OptionalString("space", "the space's `NAME`; its latest version is used", "the only space"),
			flags.String("name", "the dataset's `NAME`"),
			flags.StringWithDefault("split", sample.Evaluation.String(),
				"the `SPLIT`: evaluation (to post outcomes for) or train"),
			flags.StringWithDefault("origin", string(evidence.Real), "`ORIGIN`: real or synthetic"),
			flags.Bool("protected",
				"store only the files, for the gate privacy: no names, no factors and no rows in SQL"),
			flags.OptionalString("expires",
				"delete this version after `PERIOD`, such as 30d, unless it has label files; answers in its label queue stay too",
				"never"),
			flags.Strings("ignore", "skip these `COLUMNS`, comma-separated"),
			flags.String("root", "resolve the table's paths relative to `DIR` (default: the table's folder)"),
			flags.String("path", "the `COLUMN` that names a file (default: path, file, file_name or image)"),
			flags.String("id", "the `COLUMN` that names each example"),
			flags.Strings("as",
				"rename a member, as in `png=image.png`, to match the samples that it will be mixed with"),
			&cli.StringSliceFlag{
				Name:        "members",
				Usage:       "treat only these `WORDS` as member names in a folder: with seg, x.seg.png is the member seg.png of x; '' for none",
				DefaultText: "inferred from the folder",
				Config:      cli.StringConfig{TrimSpace: true},
			},
		}, tableinput.ReadFlags()...),
		Action: cmdutil.OneArg("PATH", importPathAsDataset),
	}
}

// importPathAsDataset checks the flags, imports the folder or table at path, and prints the result.
func importPathAsDataset(ctx context.Context, cmd *cli.Command, path string) error {
	// --name is required. --space defaults to the server's only space.
	if err := cmdutil.RequireSpace(ctx, cmd, "name"); err != nil {
		return err
	}

	request := api.Import{
		Space:     cmd.String("space"),
		Split:     cmd.String("split"),
		Origin:    cmd.String("origin"),
		Protected: cmd.Bool("protected"),
		ExpiresIn: cmd.String("expires"),
	}
	if _, err := period.Parse("--expires", request.ExpiresIn); err != nil {
		return usage.Errorf("%v", err)
	}
	if err := checkSplit(request.Split, request.Origin); err != nil {
		return err
	}

	client, serverProgress := cmdutil.OperationClient(cmd)
	job, err := importing.Begin(ctx, client, cmd.String("name"), request)
	if err != nil {
		return err
	}

	renames := map[string]string{}
	for _, text := range cmd.StringSlice("as") {
		name, newName, ok := strings.Cut(text, "=")
		if !ok || name == "" || newName == "" {
			return usage.Errorf("--as is MEMBER=NAME, such as png=image.png, not %q", text)
		}
		renames[name] = newName
	}

	// The source is opened after Begin, which fetches the space whose factors the examples name.
	source, err := importing.Open(ctx, path, job.Space, importing.Options{
		Root:    cmd.String("root"),
		Path:    cmd.String("path"),
		ID:      cmd.String("id"),
		Ignore:  tableinput.Ignored(cmd),
		Members: memberWords(cmd),
		Rename:  renames,
		Read:    ExampleTable(cmd, job.Space),
	})
	if optionErr, ok := errors.AsType[*importing.OptionError](err); ok {
		return usage.Errorf("%v", optionErr)
	}

	if err != nil {
		return err
	}
	defer source.Close()

	cmdutil.WriteLines(cmd.ErrWriter, source.Notes)
	result, err := cmdutil.RunImport(ctx, cmd, job, source, serverProgress)
	if err != nil {
		return err
	}

	if request.Split == sample.Evaluation.String() || request.Protected {
		if err := project.RecordImport(path, source.Paths); err != nil {
			cmdutil.Notef(cmd, "Warning: to keep these files from a fleet, list them under ignore in hone.yaml: %v",
				err)
		}
	}

	// Look for samples that are also in the other split, which would leak training data into evaluation.
	provenance, err := cmdutil.NewClient(cmd).Provenance(ctx,
		result.Dataset.Name, result.Dataset.Version, true /* shared */)
	if err != nil {
		cmdutil.Notef(cmd, "It was not compared with the other split (hone dataset verify does): %v", err)
	}

	result.Shared = provenance.Shared
	return cmdutil.Show(cmd, result, func(w io.Writer) {
		writeImported(w, result)
		cmdutil.WarnOfLeakage(w, &result.Dataset, result.Shared)
	})
}

// ExampleTable returns a function that reads a table of labelled examples from the file name, or from standard input
// for "-". The function converts the table to NDJSON in the directory dir.
func ExampleTable(
	cmd *cli.Command, space *loop.Space,
) func(ctx context.Context, name, dir string) (*importing.ExampleTable, error) {
	return func(ctx context.Context, name, dir string) (_ *importing.ExampleTable, err error) {
		options, closeBar := tableinput.ReadOptions(cmd)
		defer closeBar()

		options.Name = "stdin"
		options.Ignore = tableinput.Ignored(cmd)
		// Ask for raw rows: rows of JSON as they were written, in the one column RawRowColumn. Their keys cannot be
		// changed, so --rename (of columns; --as renames members) rules them out. Other formats are never raw.
		options.RawRows = len(options.Rename) == 0
		file, err := tableinput.OpenRows(ctx, name, cmd.Reader, dir, space, options)
		if err != nil {
			return nil, err
		}
		defer cleanup.Join(&err, file.Close)

		fields, err := tablefile.ExampleFields(file, space)
		if err != nil {
			return nil, err
		}

		table := &importing.ExampleTable{
			Rows:      filepath.Join(dir, "rows.ndjson"),
			RawColumn: tablefile.RawRowColumn,
			Position:  file.Position,
			Notes:     file.NotesOf(fields),
		}

		// List the columns under the names that they have in the NDJSON. A factor's column takes the factor's name,
		// except in raw rows, whose only field is RawRowColumn.
		for _, column := range file.Columns {
			factor := spec.FactorOf(space, column.Name)
			switch {
			case factor != nil && fields[0].Name != tablefile.RawRowColumn:
				table.Columns = append(table.Columns, factor.Name)
			case column.Name != tablefile.RawRowColumn:
				table.Columns = append(table.Columns, column.Name)
			}
		}

		return table, file.Write(ctx, table.Rows, fields)
	}
}

// memberWords returns the words of --members. Without the flag it returns nil, which asks the importer to infer them.
// For an empty flag it returns an empty slice: there are no such words.
func memberWords(cmd *cli.Command) []string {
	if !cmd.IsSet("members") {
		return nil
	}
	words := []string{}
	for _, list := range cmd.StringSlice("members") {
		words = append(words, strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	return words
}

// checkSplit validates --split and --origin. ParseDomain also accepts probe, which is not a split of a dataset.
func checkSplit(split, origin string) error {
	if domain, ok := sample.ParseDomain(split); !ok || domain == sample.Probe {
		return usage.Errorf("--split is evaluation or train, not %q", split)
	}
	if origin != string(evidence.Real) && origin != string(evidence.Synthetic) {
		return usage.Errorf("--origin is real or synthetic, not %q", origin)
	}
	return nil
}

func writeImported(w io.Writer, result *importing.Result) {
	status := "imported"
	if !result.Created {
		status = "unchanged: it already has this content"
	}

	fmt.Fprintf(w, "dataset %s@%d %s\n", result.Name, result.Version, status)
	cmdutil.WriteFields(w,
		"samples", humanize.Thousands(result.Samples)+", "+humanize.Size(result.Bytes),
		"split", result.Split,
		"origin", formatOrigin(&result.Dataset),
		"expires", result.ExpiresAt,
		"manifest", result.Manifest.String())

	if result.PrivateTo != "" {
		fmt.Fprintf(w, "Its space is now private to %s. To share the space, add visibility: public to its document.\n",
			result.PrivateTo)
	}
	if result.LeftOut > 0 {
		more := ""
		if n := result.LeftOut - len(result.LeftFiles); n > 0 {
			more = fmt.Sprintf(" and %s more", humanize.Thousands(n))
		}
		cmdutil.WriteFields(w, "left out", "not part of any example: "+humanize.List(result.LeftFiles)+more)
	}

	if result.Protected {
		fmt.Fprintln(w, "Only the files were stored: no example names, no factors and no rows in SQL.")
		cmdutil.WriteOptional(w, "%s\n", result.Warning)
		return
	}
	cmdutil.WriteList(w, []string{"FACTOR", "KNOWN", "NO LEVEL"}, result.Factors, func(f importing.Factor) []string {
		return []string{f.Name, humanize.Percent(f.Rate), UnlistedText(f.Unlisted)}
	})
	cmdutil.WriteLines(w, result.Notes)
}

const maxUnlistedShown = 3

// UnlistedText lists the most frequent values that match no level.
func UnlistedText(unlisted map[string]int64) string {
	values := lists.SortedKeys(unlisted)
	lists.SortByDescending(values, func(v string) int64 { return unlisted[v] })
	counted := lists.Map(values, func(v string) string {
		return fmt.Sprintf("%q %s×", v, humanize.Thousands(unlisted[v]))
	})
	return humanize.List(humanize.Abbreviate(counted, maxUnlistedShown))
}
