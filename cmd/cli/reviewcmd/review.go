package reviewcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/report"
)

// queues names the reasons for which a sample may be queued. The queue tilt has samples of the rounds that sample
// scores have shifted. Unlike the others, it is listed only on request, and its samples do not count as pending.
var queues = []string{api.QueueSlice, api.QueueTilt, api.QueueUncalibrated, api.QueueSuspectedLabel, api.QueueRejected}

// maxPage is the largest page of the queue, and the largest number of samples in one verdict.
const maxPage = 512

// Command returns `hone review`.
func Command() *cli.Command {
	return &cli.Command{
		Name:      "review",
		Usage:     "list the samples that need human review, or record judgements on them",
		ArgsUsage: "list [CAMPAIGN] | show [CAMPAIGN] SAMPLE... | CAMPAIGN SAMPLE... --verdict VERDICT",
		Description: `list prints the campaign's queue, and show prints the named samples with their scores.
The queue holds a sample of each newly boosted slice and of each round that sample scores tilted (reweighted), samples that a gate
had no threshold for, suspected label errors, and some rejected samples.

With --verdict, records the judgement on all named samples, or on none if one of them has another
judgement (exit code 4). reject and wrong_label withdraw a committed sample, and are final.

Examples:
   hone review list loop --sheet queue.html
   hone review show loop r2-t1-i0-a0
   hone review loop r2-t1-i0-a0 r2-t1-i1-a0 --verdict accept
   hone review loop r2-t1-i2-a0 --verdict wrong_label --reason "it is a 7, not a 1"`,
		Flags: cmdutil.WithAuditFlags(
			flags.String("queue", "list only the `QUEUE` slice, tilt, uncalibrated, suspected_label or rejected"),
			flags.StringWithDefault("status", api.ReviewPending,
				"list the samples whose `STATUS` is pending or reviewed, or all"),
			flags.Int("limit", 50, "list the first `N` samples; by default, JSON and YAML list all, except with --sheet or --save"),
			flags.String("sheet", "write a contact sheet of the listed samples to `FILE`, which ends in .html or .png"),
			flags.String("save", "write the files of the listed samples to `DIR`, as SAMPLE.MEMBER"),
			flags.String("verdict", "record the `VERDICT` accept, reject or wrong_label"),
			flags.Bool("overrule", "let the judgement replace earlier acceptances"),
		),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			campaign, samples, err := arguments(ctx, cmd)
			if err != nil {
				return err
			}

			for i := range samples {
				samples[i] = strings.TrimPrefix(samples[i], campaign+"/") // as hone sample why prints it
				if _, err := loop.ParseKey(samples[i]); err != nil {
					return usage.Errorf("%v", err)
				}
			}
			if cmd.IsSet("verdict") {
				return recordVerdicts(ctx, cmd, campaign, samples)
			}
			return listSamples(ctx, cmd, campaign, samples)
		},
	}
}

// arguments parses [list|show] [CAMPAIGN] [SAMPLE...]. The verbs are synonyms: the samples decide what is printed.
//
// A judgement has no verb, and its campaign may itself be called list or show. If such a word is followed by a sample
// or by nothing, it is therefore a verb only if no campaign has that name.
//
//	arguments            campaign                                     --verdict
//	loop [SAMPLE...]     loop                                         allowed
//	list loop [...]      loop                                         an error
//	list [SAMPLE...]     list, if there is a campaign of that name    allowed
//	list [SAMPLE...]     otherwise the server's only campaign         an error
//	none                 the server's only campaign                   an error
func arguments(ctx context.Context, cmd *cli.Command) (campaign string, samples []string, err error) {
	first := cmd.Args().First()
	rest := cmd.Args().Tail()
	if cmd.NArg() > 0 && first != "list" && first != "show" {
		return first, rest, nil
	}

	verdictErr := cmdutil.RejectFlags(cmd, " needs CAMPAIGN SAMPLE..., without list or show", "verdict")

	_, keyErr := loop.ParseKey(strings.TrimPrefix(cmd.Args().Get(1), first+"/"))
	if secondIsCampaign := len(rest) > 0 && keyErr != nil; secondIsCampaign {
		return rest[0], rest[1:], verdictErr
	}

	// If the look-up fails for another reason, keep the name: the command's own request will report the failure.
	if first != "" {
		if _, err := cmdutil.NewClient(cmd).Campaign(ctx, first); !errors.Is(err, loop.ErrNotFound) {
			return first, rest, nil
		}
	}
	campaign, err = cmdutil.OnlyCampaign(ctx, cmd)
	return campaign, rest, cmp.Or(verdictErr, err)
}

func recordVerdicts(ctx context.Context, cmd *cli.Command, campaign string, samples []string) error {
	audit := cmdutil.AuditInfo(cmd)
	request := api.Verdicts{
		Samples:  samples,
		Verdict:  loop.ReviewVerdict(cmd.String("verdict")),
		Author:   audit.Author,
		Reason:   audit.Reason,
		Overrule: cmd.Bool("overrule"),
	}

	if err := cmdutil.RejectFlags(cmd, " is for listing; --verdict applies to the samples that you name",
		"queue", "status", "limit", "sheet", "save"); err != nil {
		return err
	}

	err := request.Verdict.Validate()
	switch {
	case err != nil:
		return usage.Errorf("%v", err)
	case len(samples) == 0 || len(samples) > maxPage:
		return usage.Errorf(
			"--verdict needs 1 to %d samples after the campaign, named as hone review list prints them", maxPage)
	case request.Reason == "" && request.Verdict != loop.ReviewAccept:
		return usage.Errorf("the judgement %s needs a --reason", request.Verdict)
	}

	out, err := cmdutil.NewClient(cmd).RecordVerdicts(ctx, campaign, request)
	return cmdutil.ShowResult(cmd, out, err, func(w io.Writer, out *api.VerdictsRecorded) {
		fmt.Fprintf(w, "Recorded %s for %s", request.Verdict, cmdutil.CountNoun(out.Recorded, "sample"))
		if out.Duplicates > 0 {
			fmt.Fprintf(w, "; %d already had that judgement", out.Duplicates)
		}
		if out.Withdrawn > 0 {
			fmt.Fprintf(w, "; %d withdrawn", out.Withdrawn)
		}
		fmt.Fprintln(w)
		if out.NotReplaced != "" {
			fmt.Fprintln(w, "Not replaced:", humanize.Printable(out.NotReplaced))
		}
		cmdutil.WriteOptional(w, "Published versions that now have an advisory: %s\n", out.Versions...)
	})
}

// listSamples prints the named samples, or the queue if none is named. download serves --save and --sheet.
func listSamples(ctx context.Context, cmd *cli.Command, campaign string, samples []string) error {
	err := cmp.Or(cmdutil.RejectFlags(cmd, " needs --verdict", "overrule", "reason"), checkSheet(cmd.String("sheet")))
	if err != nil {
		return err
	}

	client := cmdutil.NewClient(cmd)
	if len(samples) == 0 {
		q, err := readQueue(ctx, cmd, client, campaign)
		if err == nil {
			err = download(ctx, cmd, client, campaign, q.Items)
		}
		return cmdutil.ShowResult(cmd, q, err, writeQueue)
	}

	if err := cmdutil.RejectFlags(cmd,
		" filters the queue, and cannot be used with named samples", "queue", "status", "limit"); err != nil {
		return err
	}

	items := make([]api.ReviewItem, len(samples))
	for i, sample := range samples {
		items[i], err = client.ReviewItem(ctx, campaign, sample)
		if err != nil {
			return err
		}
	}

	err = download(ctx, cmd, client, campaign, items)
	return cmdutil.ShowList(cmd, items, err, writeItems)
}

// readQueue reads pages until it has --limit samples.
func readQueue(
	ctx context.Context, cmd *cli.Command, client *api.Client, campaign string,
) (q api.ReviewQueue, err error) {
	filter := api.ReviewFilter{Status: cmd.String("status"), Queue: cmd.String("queue")}
	limit := cmd.Int("limit")
	if cmdutil.IsForProgram(cmd) && !slices.ContainsFunc([]string{"limit", "sheet", "save"}, cmd.IsSet) {
		limit = math.MaxInt
	}
	switch {
	case limit < 1:
		return q, usage.Errorf("--limit must be at least 1")
	case filter.Queue != "" && !slices.Contains(queues, filter.Queue):
		return q, usage.Errorf("--queue is one of %s, not %q", humanize.List(queues), filter.Queue)
	case !slices.Contains([]string{api.ReviewPending, api.ReviewReviewed, api.ReviewAll}, filter.Status):
		return q, usage.Errorf("--status is pending, reviewed or all, not %q", filter.Status)
	}

	items := []api.ReviewItem{}
	for {
		filter.Limit = min(maxPage, limit-len(items))
		q, err = client.ReviewQueue(ctx, campaign, filter)
		if err != nil {
			return q, err
		}
		items = append(items, q.Items...)
		if q.Next == "" || len(items) >= limit {
			q.Items = items
			return q, nil
		}
		filter.After = q.Next
	}
}

// writeQueue prints the queue's counts, a table of its slices, and a table of the listed samples.
func writeQueue(w io.Writer, q *api.ReviewQueue) {
	var counts []string
	for _, name := range queues {
		if n := q.Queues[name]; n > 0 && name != api.QueueTilt {
			counts = append(counts, fmt.Sprintf("%s %d", name, n))
		}
	}

	fmt.Fprintf(w, "%s to review%s, %d reviewed\n",
		cmdutil.CountNoun(q.Pending, "sample"), humanize.Optional(" (%s)", humanize.List(counts)), q.Reviewed)
	if n := q.Queues[api.QueueTilt]; n > 0 {
		fmt.Fprintf(w, "--queue tilt has %s of tilted rounds\n", cmdutil.CountNoun(n, "further sample"))
	}

	if len(q.Slices) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteList(w, []string{"SLICE", "ROUND", "QUEUED", "REVIEWED", "ACCEPTED", "SIGN-OFF"},
			q.Slices, func(s api.SliceReview) []string {
				return cmdutil.Row(s.Slice, s.Round, s.Queued, s.Reviewed,
					s.Accepted, strings.ReplaceAll(s.SignOff, "_", " "))
			})
	}

	var rows [][]string
	for _, item := range q.Items {
		note := strings.Join(item.Why, "; ")
		if item.Review != nil {
			note = item.Review.String()
		}
		queue := strings.Join(item.Queues, ",")
		if queue == "" && len(item.Why) > 0 { // the server omits tilt from Queues, but still gives the reason
			queue = api.QueueTilt
		}
		rows = append(rows, []string{item.Sample, cmp.Or(queue, "-"), note})
	}

	if len(rows) > 0 {
		fmt.Fprintln(w)
		cmdutil.WriteTable(w, []string{"SAMPLE", "QUEUE", "DETAILS"}, rows)
	}
	if q.Next != "" {
		fmt.Fprintf(w, "%d of %d are listed; --limit lists more\n", len(q.Items), q.Matching)
	}
}

func writeItems(w io.Writer, items []api.ReviewItem) {
	for i, item := range items {
		scenario := lists.Map(factsOf(&item), func(fact report.Fact) string { return fact.Name + "=" + fact.Value })
		scores := lists.Map(lists.SortedKeys(item.Scores), func(name string) string {
			return fmt.Sprintf("%s=%.4g", name, item.Scores[name])
		})
		files := lists.Map(item.Files, func(f api.ReviewFile) string { return f.Member })
		if item.Withdrawn {
			files = []string{"none: the sample is withdrawn"}
		}
		if i > 0 {
			fmt.Fprintln(w)
		}

		cmdutil.WriteFields(w,
			"sample", item.Sample,
			"digest", item.Digest.String(),
			"scenario", strings.Join(scenario, " "),
			"queued", strings.Join(item.Why, "; "),
			"scores", strings.Join(scores, " "),
			"files", humanize.List(files),
			"review", item.Review.String(),
			"withdrawn", item.Withdrawal.String())
	}
}
