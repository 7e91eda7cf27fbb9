package datacmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/deletecmd"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/server/report/describe"
)

// SampleCommand returns `hone sample`.
func SampleCommand() *cli.Command {
	return &cli.Command{
		Name:  "sample",
		Usage: "trace a sample's lineage, or withdraw or erase samples",
		Commands: []*cli.Command{
			{
				Name:      "why",
				Usage:     "show why a sample was generated and which models were trained on it",
				ArgsUsage: "DIGEST",
				Description: `DIGEST is the sample's digest in a dataset manifest, or hone.Sample.digest in Python.

Example:
   hone sample why sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08`,
				Action: cmdutil.OneArg("DIGEST", func(ctx context.Context, cmd *cli.Command, text string) error {
					digest, err := sample.ParseDigest(text)
					if err != nil {
						return usage.Errorf("%v", err)
					}
					lineage, err := cmdutil.NewClient(cmd).Why(ctx, digest)
					return cmdutil.ShowResult(cmd, lineage, err, writeWhy)
				}),
			},
			{
				Name:      "withdraw",
				Usage:     "withdraw bad samples",
				ArgsUsage: "[DIGEST...]",
				Flags: append(cmdutil.AuditFlags(),
					flags.String("generator", "withdraw all samples of the generator `NAME@VERSION`, in place of digests"),
					flags.Strings("only",
						"among samples with identical content, withdraw only the sample or campaign with this `NAME`, as hone sample why prints it; repeatable")),
				Description: `A digest selects every sample with that content. Their campaign generates replacements, unless it is closed;
imported samples get none. A dataset's name without a version leaves the samples out. Published versions
keep their data and get an advisory. The replacements are
published in NAME.revised and in later rounds.

--generator applies to all campaigns that you may change, or to those that --only names. First stop the
workers with that version, or they make the replacements.

Examples:
   hone sample withdraw --generator parts@2 --reason "labels are swapped in low light"
   hone sample withdraw sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --reason "the label is mirrored"`,
				Action: func(ctx context.Context, cmd *cli.Command) error {
					if cmd.NArg() == 0 && cmd.String("generator") == "" {
						return usage.Errorf("at least one sample digest is required, or --generator")
					}

					digests, err := cmdutil.ParseDigests(cmd)
					if err != nil {
						return err
					}

					request := api.Withdraw{
						Digests: digests,
						Steer:   cmdutil.AuditInfo(cmd),
						Only:    cmd.StringSlice("only"),

						Generator: cmd.String("generator"),
					}
					out, err := cmdutil.NewClient(cmd).Withdraw(ctx, request)
					return cmdutil.ShowResult(cmd, out, err, func(w io.Writer, out *api.Withdrawn) {
						switch out.Samples {
						case 0:
							fmt.Fprintln(w, "Nothing changed: all were already withdrawn")
						case 1:
							fmt.Fprintln(w, "One sample is withdrawn")
						default:
							fmt.Fprintf(w, "%d samples are withdrawn\n", out.Samples)
						}

						if out.NotReplaced != "" {
							fmt.Fprintln(w, "Not replaced:", humanize.Printable(out.NotReplaced))
						}
						if out.StillOffered {
							cmdutil.Paragraph(w, "", "Warning: a worker still has "+request.Generator+
								", and may make the replacements. Stop that worker, and repeat this command.")
						}
						if request.Generator == "" && out.Samples > len(request.Digests) {
							cmdutil.Paragraph(w, "",
								"Several samples had the same bytes (--only selects among them): "+
									humanize.List(out.Names))
						}
						cmdutil.WriteOptional(w, "Published versions that contain one and now have an advisory: %s\n",
							out.Versions...)
					})
				},
			},
			deletecmd.EraseCommand(),
		},
	}
}

// writeWhy prints the lineage of the samples that have a digest. Samples with identical content share a digest.
func writeWhy(w io.Writer, lineage *api.Why) {
	const maxShown = 5
	if len(lineage.Made) > 1 {
		fmt.Fprintf(w, "%d samples have these bytes", len(lineage.Made))
		if len(lineage.Made) > maxShown {
			fmt.Fprintf(w, "; these are the first %d, and --output json lists all", maxShown)
		}
		fmt.Fprint(w, ".\n\n")
	}

	// Each entry of Made is the lineage of one sample. WriteFields takes labels and values, and skips empty values.
	for i, made := range lists.Head(lineage.Made, maxShown) {
		if i > 0 {
			fmt.Fprintln(w)
		}

		cmdutil.WriteFields(w, slices.Concat([]string{
			"sample", made.Sample,
			"shows", made.Shows,
			"assets", humanize.List(made.Assets),
			"requested by", made.AskedFor,
			"because", describe.Reword(made.Sentence),
			"evidence", describeEvidence(&made),
			"tilted by", humanize.Optional("%s (its sample scores changed the levels' shares)", humanize.List(made.TiltedBy)),
			"policy", made.Policy,
			"generator", strings.TrimSuffix(made.Generator+"@"+made.GeneratorVersion, "@"),
			"settings", made.Settings,
			"gates", made.Gates,
		}, cmdutil.SetupFields(made.GateSetups), []string{
			"rejected by", made.RejectedBy,
			"review", made.Review.String(),
			"withdrawn", made.Withdrawn,
			"expired", formatExpiry(&made),
			"datasets", humanize.List(made.Datasets),
			"trained on by", humanize.List(made.Models),
			"perhaps by", humanize.List(made.NamedAfter), // models whose names suggest one of the datasets
		})...)

		if made.Slice != "" && made.Rows > 0 {
			fmt.Fprintf(w, "The outcomes themselves: hone round suspects %s %d --where %q\n",
				made.Campaign, made.Round, humanize.Printable(made.Slice))
		}
	}

	scores := lists.Map(lineage.Scores, func(s api.SampleScore) string {
		return fmt.Sprintf("%.4g by %s", s.Score, s.Model)
	})
	if len(scores) > 0 {
		cmdutil.Paragraph(w, "", "Scores: "+humanize.List(scores))
	}
}

// describeEvidence says which outcomes the sample's round was decided from, or returns "" if there were none.
func describeEvidence(m *api.Made) string {
	if m.Rows == 0 {
		return ""
	}
	return fmt.Sprintf("%s outcomes of %s", humanize.Thousands(m.Rows), humanize.List(m.LearnedFrom))
}

func formatExpiry(made *api.Made) string {
	if !made.Expired {
		return ""
	}
	return "yes: its campaign's keep_rounds no longer keeps its bytes"
}
