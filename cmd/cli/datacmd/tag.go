package datacmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/gpuworker/program/pythonpackage"
	"hone/internal/humanize"
)

// TagCommand returns `hone tag`.
func TagCommand() *cli.Command {
	tagger := flags.StringWithDefault("tagger", "tagger", "the `DIR` that stores the trained taggers and your answers")
	column := flags.OptionalString("column", "the `COLUMN` with the image paths, if the input is a table",
		"path, file, file_name or image")
	return &cli.Command{
		Name:  "tag",
		Usage: "label real images with factor levels, using classifiers trained on samples",
		Commands: []*cli.Command{
			{
				Name:      "learn",
				Usage:     "train a tagger for each factor on a campaign's samples",
				ArgsUsage: "DATASET[@VERSION]",
				Flags: []cli.Flag{
					tagger,
					&cli.StringSliceFlag{
						Name:        "encoder",
						Usage:       "the image encoder: the `NAME` of a model on huggingface.co, or its folder; several are compared, and 'none' uses no encoder",
						DefaultText: "facebook/dinov2-small",
						Config:      cli.StringConfig{TrimSpace: true},
					},
					flags.Strings("factors", "train only for these `FACTORS`, comma-separated"),
					flags.Int("samples", 2000, "train on at most `N` samples"),
					flags.OptionalString("member", "the `FILE` in each sample that holds its image",
						"image.png, or the first image"),
				},
				Description: `Taggers that are accurate on samples can be confidently wrong on real images; hone tag check
measures that.

Example:
   hone tag learn parts-first
   hone tag learn parts-first --encoder timm/resnet18.a1_in1k --encoder facebook/dinov2-small`,
				Action: cmdutil.OneArg("DATASET", tagLearn),
			},
			{
				Name:      "check",
				Usage:     "label about fifty real images by hand, in a browser or the terminal",
				ArgsUsage: "PICTURES",
				Flags: []cli.Flag{
					tagger,
					column,
					flags.Int("count", 50, "check `N` images"),
					flags.Bool("terminal", "prompt in the terminal instead of a browser"),
					flags.OptionalInt("port", "serve the page on this loopback `PORT`", "any free port"),
				},
				Description: `PICTURES is a folder of images, or a CSV table of image paths. Each answer is saved immediately, so
you can stop and resume. At the end, you are asked to confirm answers that look wrong.

Example:
   hone tag check field-pictures
   hone tag check field-pictures --terminal`,
				Action: cmdutil.OneArg("PICTURES", tagCheck),
			},
			{
				Name:      "apply",
				Usage:     "estimate each level's share in real images, and tag the images where the tagger is confident",
				ArgsUsage: "PICTURES",
				Flags: []cli.Flag{
					tagger,
					column,
					flags.String("tags",
						"write a table to `FILE` with one row per image and one column per factor; uncertain tags are empty"),
					flags.String("observations", "write a table for hone observations push to `FILE`"),
					flags.OptionalInt("things",
						"the images show `N` independent things, such as the clips that they are frames of",
						"one per image"),
				},
				Description: `Requires at least 20 checked images. At most one in ten of the assigned tags should be wrong.

Example:
   hone tag apply field-pictures --tags tags.csv --observations field.csv
   hone observations push field.csv --space parts --source line-2`,
				Action: cmdutil.OneArg("PICTURES", tagApply),
			},
		},
	}
}

// learntTaggers, checkedImages and taggedImages are the results of the Python tagger's learn, check and apply. A tagger
// is a classifier that predicts one factor's level from an image. Checked images are those that the user has labelled.
type (
	learntTaggers struct {
		Tagger  string `json:"tagger"`
		Dataset string `json:"dataset"`
		Samples int    `json:"samples"`
		Factors []struct {
			Factor string   `json:"factor"`
			Levels []string `json:"levels"`
			View   string   `json:"view"`  // the feature extractor, such as an encoder, with the most accurate tagger
			Right  float64  `json:"right"` // that tagger's accuracy
		} `json:"factors"`
	}
	checkedImages struct {
		Tagger   string `json:"tagger"`
		Checked  int    `json:"checked"`
		Pictures int    `json:"pictures"`
	}
	taggedImages struct {
		Pictures int `json:"pictures"`
		Seen     int `json:"seen"` // how many of them the taggers ran on
		Checked  int `json:"checked"`
		Factors  []struct {
			Factor string `json:"factor"`
			Levels []struct {
				Level string  `json:"level"`
				Share float64 `json:"share"`
				Low   float64 `json:"low"` // Low and High bound the share's 90% interval
				High  float64 `json:"high"`
			} `json:"levels"`
			Checked int     `json:"checked"`
			Right   int     `json:"right"` // the checked images on which the tagger is right
			View    string  `json:"view"`
			Tagged  float64 `json:"tagged"` // the share of the images that got a tag
		} `json:"factors"`
		// Unclear lists the factors whose level the user could identify in too few images.
		Unclear []struct {
			Factor  string `json:"factor"`
			Checked int    `json:"checked"`
			Unclear int    `json:"unclear"`
		} `json:"unclear"`
		// Tags and Observations are the paths of the tables that were written, if any.
		Tags         string `json:"tags"`
		Observations string `json:"observations"`
		Space        string `json:"space"`
	}
)

func tagLearn(ctx context.Context, cmd *cli.Command, dataset string) error {
	options := map[string]any{
		"dataset": dataset,
		"tagger":  cmd.String("tagger"),
		"samples": cmd.Int("samples"),
		"member":  cmd.String("member"),
		"factors": namesIn(cmd, "factors"),
	}
	if cmd.IsSet("encoder") {
		options["encoders"] = namesIn(cmd, "encoder")
	}

	result, err := runTagger[learntTaggers](ctx, cmd, "learn", options)
	return cmdutil.ShowResult(cmd, result, err, func(w io.Writer, result *learntTaggers) {
		var rows [][]string
		for _, f := range result.Factors {
			rows = append(rows, []string{f.Factor, humanize.Percent(f.Right), f.View, humanize.List(f.Levels)})
		}
		cmdutil.WriteTable(w, []string{"factor", "right", "seen by", "levels"}, rows)
		fmt.Fprintf(w,
			"\nThese are the taggers' accuracies on held-out samples of %s.\nTo measure them on real images: hone tag check PICTURES\n",
			result.Dataset)
	})
}

func tagCheck(ctx context.Context, cmd *cli.Command, images string) error {
	options := map[string]any{
		"pictures": images,
		"tagger":   cmd.String("tagger"),
		"column":   cmd.String("column"),
		"count":    cmd.Int("count"),
		"terminal": cmd.Bool("terminal"),
		"port":     cmd.Int("port"),
	}
	result, err := runTagger[checkedImages](ctx, cmd, "check", options)
	return cmdutil.ShowResult(cmd, result, err, func(w io.Writer, result *checkedImages) {
		fmt.Fprintf(w, "%d images are checked. To estimate shares for all images: hone tag apply %s\n",
			result.Checked, humanize.ShellQuote(images))
	})
}

func tagApply(ctx context.Context, cmd *cli.Command, images string) error {
	options := map[string]any{
		"pictures":     images,
		"tagger":       cmd.String("tagger"),
		"column":       cmd.String("column"),
		"tags":         cmd.String("tags"),
		"observations": cmd.String("observations"),
		"things":       cmd.Int("things"),
	}
	result, err := runTagger[taggedImages](ctx, cmd, "apply", options)
	return cmdutil.ShowResult(cmd, result, err, writeTagged)
}

func writeTagged(w io.Writer, result *taggedImages) {
	var rows [][]string
	for _, factor := range result.Factors {
		name := factor.Factor
		tagged := "none"
		if factor.Tagged > 0 {
			tagged = wholePercent(factor.Tagged)
		}

		for _, level := range factor.Levels {
			rows = append(rows, []string{
				name,
				level.Level,
				wholePercent(level.Share),
				wholePercent(level.Low) + " to " + wholePercent(level.High),
				tagged,
			})

			// Only a factor's first row has these two cells.
			name = ""
			tagged = ""
		}
	}

	cmdutil.WriteTable(w, []string{"factor", "level", "share", "90% interval", "tagged"}, rows)
	fmt.Fprintf(w, "\nOf %s images, %d are checked.\n", humanize.Thousands(result.Pictures), result.Checked)
	if result.Seen < result.Pictures {
		fmt.Fprintf(w, "The taggers ran on %s of them, which is enough for the shares; with --tags they run on all.\n",
			humanize.Thousands(result.Seen))
	}

	for _, factor := range result.Factors {
		if factor.Tagged == 0 {
			fmt.Fprintf(w, "%s gets no tags: its tagger is right on %d of %d checked images.\n",
				factor.Factor, factor.Right, factor.Checked)
		}
	}

	for _, factor := range result.Unclear {
		fmt.Fprintf(w, "%s has no shares: its level could be identified in only %d checked images.\n",
			factor.Factor, factor.Checked)
	}

	cmdutil.WriteOptional(w, "Tags are in %s.\n", humanize.Printable(result.Tags))
	if result.Observations != "" {
		fmt.Fprintf(w,
			"To use this for drift detection and targets: hone observations push %s --space %s --source NAME\n",
			humanize.ShellQuote(result.Observations), cmp.Or(result.Space, "SPACE"))
	}
}

// wholePercent formats a share as a whole percentage; fifty checked images do not support more precision.
func wholePercent(x float64) string { return fmt.Sprintf("%.0f%%", 100*x) }

// namesIn returns the names in a repeatable, comma-separated flag, except for "none". The result is never nil.
func namesIn(cmd *cli.Command, flag string) []string {
	names := cmdutil.SplitList(strings.Join(cmd.StringSlice(flag), ","))
	return cmdutil.OrEmpty(slices.DeleteFunc(names, func(name string) bool { return name == "none" }))
}

// runTagger runs the embedded Python tagger and decodes its result. The tagger interacts with the user directly,
// through standard error and the terminal.
func runTagger[T any](
	ctx context.Context, cmd *cli.Command, function string, options map[string]any,
) (result T, _ error) {
	arguments, err := json.Marshal(options)
	if err != nil {
		return result, err
	}
	python, err := pythonpackage.Open(ctx, "hone tag")
	if err != nil {
		return result, err
	}
	defer python.Close()

	program := python.Command(ctx, flags.Servers(cmd), "hone.tag.__main__", function, string(arguments))
	var out bytes.Buffer
	program.Stdin = cmd.Reader
	program.Stdout = &out
	program.Stderr = cmd.ErrWriter
	if err := program.Run(); err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() > 0 {
			return result, cmdutil.SilentExit(exit.ExitCode())
		}
		return result, fmt.Errorf("tag: %s: %w", python.Interpreter, err)
	}
	err = json.Unmarshal(out.Bytes(), &result)
	return result, err
}
