package campaigncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/deletecmd"
	"hone/internal/humanize"
	"hone/loop"
)

// CampaignCommand returns `hone campaign`.
func CampaignCommand() *cli.Command {
	return &cli.Command{
		Name:  "campaign",
		Usage: "create, inspect and control campaigns (requests for samples)",
		Commands: []*cli.Command{
			{
				Name:      "create",
				Usage:     "create a campaign from a YAML or JSON file, and start it",
				ArgsUsage: "FILE|-",
				Description: `Submitting the same document again has no effect. A campaign pauses automatically if none of its
samples pass its gates; hone gate list shows the files that each gate requires.

Example:
   hone campaign create examples/campaign.yaml`,
				Flags: []cli.Flag{ForceFlag()},
				Action: cmdutil.OneArg("FILE", func(ctx context.Context, cmd *cli.Command, path string) error {
					text, err := cmdutil.ReadDocument(cmd, path)
					if err == nil {
						text, err = withStoredPolicy(ctx, cmd, path, text)
					}
					if err != nil {
						return err
					}
					return createCampaign(ctx, cmd, text)
				}),
			},
			{
				Name:      "show",
				Usage:     "show a campaign and its sample counts",
				ArgsUsage: "[CAMPAIGN]",
				Description: `At all times, requested = committed + abandoned + in flight + pending. Rejected counts the attempts
that a gate rejected, and replaced counts the committed samples that needed more than one attempt.

Example:
   hone campaign show loop --output json`,
				Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, name string) error {
					campaign, err := cmdutil.NewClient(cmd).Campaign(ctx, name)
					if err != nil {
						return err
					}

					forecast, err := cmdutil.NewClient(cmd).Forecast(ctx, name, api.Ahead{})
					if err != nil { // the campaign is shown all the same, and the note follows it
						defer cmdutil.Notef(cmd, "hone: no forecast: %v", err)
					}

					shown := cmdutil.ShownCampaign{Campaign: campaign, Generators: forecast.Generators}
					return cmdutil.Show(cmd, shown, func(w io.Writer) {
						writeCampaign(w, &campaign)
						writeArmData(ctx, cmd, w,
							api.CampaignSummary{Name: campaign.Name, Membership: campaign.Membership})
						cmdutil.WarnOfVersions(w, forecast.Generators)
						writeOutlook(w, &forecast)
						writeAlerts(ctx, w, cmdutil.NewClient(cmd), &campaign)
					})
				}),
			},
			campaignForecastCommand(),
			{
				Name:        "list",
				Usage:       "list the campaigns",
				Description: "Example:\n   hone campaign list",
				Action: cmdutil.NoArgs(func(ctx context.Context, cmd *cli.Command) error {
					list, err := cmdutil.NewClient(cmd).Campaigns(ctx)
					return cmdutil.ShowList(cmd, list, err, func(w io.Writer, list []api.CampaignSummary) {
						WriteCampaigns(w, list, LoadBaselines(ctx, cmd, list...))
					})
				}),
			},
			controlCommand("pause", "stop deciding rounds and assigning work; units in flight finish and are counted",
				(*api.Client).PauseCampaign),
			controlCommand("resume", "resume a paused campaign", (*api.Client).ResumeCampaign),
			controlCommand("close", "end a campaign permanently; units in flight may still count, the rest is given up",
				(*api.Client).CloseCampaign),
			extendCommand(),
			setCommand(),
			gatesCommand(),
			prioritizeCommand(),
			deadlineCommand(),
			adoptCommand(),
			adoptSpaceCommand(),
			watchCampaignCommand(),
			deletecmd.CampaignCommand(),
		},
	}
}

// parseCampaign parses the campaign's document at path against its space on the server.
func parseCampaign(ctx context.Context, cmd *cli.Command, path string, document []byte) (loop.Campaign, error) {
	campaign, err := spec.ParseCampaign(document, spaceLookup(ctx, cmd))
	if err != nil {
		return campaign, specfile.WithPath(path, err)
	}
	return campaign, nil
}

// spaceLookup returns the function with which [spec.ParseCampaign] fetches a space from the server.
func spaceLookup(ctx context.Context, cmd *cli.Command) func(string) (*loop.Space, error) {
	return func(space string) (*loop.Space, error) {
		name, version, err := usage.ParseVersioned(space)
		if err != nil {
			return nil, err
		}
		return cmdutil.FetchSpace(ctx, cmd, cmdutil.NewClient(cmd), name, version)
	}
}

func formatStaging(s *api.Staging) string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf("%s staged, about %s leased; the limit is %s",
		humanize.Size(s.Staged), humanize.Size(s.Leased), humanize.Size(s.Limit))
}

// writeCampaign prints a campaign's settings and status, and then its sample counts.
func writeCampaign(w io.Writer, c *api.Campaign) {
	// Labels and values alternate. WriteFields omits a pair whose value is empty.
	fields := []string{
		"campaign", c.Name,
		"state", stateSince(c),
		"why", stateReason(c),
		"waiting for", c.Waiting,
		"staging", formatStaging(c.Staging),
		"unsealed", c.Unsealed,
		"partial evaluation", c.Partial,
		"proposed", summariseProposal(c.Proposal),
		"round", cmdutil.RoundOf(c.Round, c.Rounds) + formatGrowth(c) +
			humanize.Optional(" (no last round; %d samples in each)", c.SamplesPerRound),
		"search", formatSearch(c),
		"priority", unlessNormal(c.Priority),
		"deadline", formatDeadline(c),
		"ends", formatETA(c.Completion),
		"limited by", bottleneck(c),
		"space", formatSpace(c),
		"newer space", c.NewerSpace,
		"retired samples", c.RetiredSamples,
		"keeps", formatKeptRounds(c),
		"weights", c.Weights,
		"policy", c.Policy,
		"canary", describeCanary(c),
		"generator", strings.TrimSuffix(c.Generator+"@"+c.GeneratorVersion, "@"),
		"settings", loop.Settings(c.Settings).String(),
		"other settings", strings.Join(c.SettingsFor, "; "),
		"holds", c.Hold,
		"gates", humanize.List(c.Gates),
	}
	fields = slices.Concat(fields, cmdutil.SetupFields(c.GateSetups), cmdutil.CalibrationFields(c.GateStatus))
	if c.FalseRejections != 0 {
		fields = append(fields, "false rejections", fmt.Sprint(c.FalseRejections))
	}

	for _, reference := range c.RetiredReferences {
		fields = append(fields, "warning",
			"the gates keep using a retired reference until hone campaign gates replaces it: "+reference)
	}

	for _, ban := range c.SignOffBans {
		fields = append(fields, "banned", strings.Join(api.Where(ban.Slice), " ∧ ")+" ("+ban.Reason+")")
	}

	fields = append(fields, "took", generatorTime(c))
	if c.Cost != nil && c.Cost.Money != nil {
		fields = append(fields, "cost", c.Cost.Text())
	}

	// In a list of values, only the first has a label.
	label := "used"
	for _, u := range c.Usage {
		fields = append(fields, label, fmt.Sprintf("%s %s (%s)", humanize.Thousands(u.Amount), u.Name, u.CostText()))
		label = ""
	}

	fields = append(fields, "owner", c.Owner, "seed", cmdutil.Digits(c.Seed))
	label = "changed"
	for _, a := range c.Amendments {
		fields = append(fields, label, describeAmendment(&a))
		label = ""
	}

	cmdutil.WriteFields(w, append(fields, "reasons", strings.Join(c.Reasons, "; "))...)
	if c.Steered != nil && c.Steered.Halt && c.State == api.CampaignPaused { // by Hone, as no samples pass the gates
		fmt.Fprintf(w, "\n%s\n", HaltRemedy(c))
	}

	fmt.Fprintln(w)
	if verdicts.IsPlaceholder(c.Membership) {
		fmt.Fprintf(w, "This campaign only counts the rounds of the arm %s. No model trains on its samples.\n",
			humanize.Printable(c.Membership.Arm))
		return
	}
	writeCampaignSampleCounts(w, c)
}

// writeArmData prints what an arm trains on, if that is not the samples of its campaign.
func writeArmData(ctx context.Context, cmd *cli.Command, w io.Writer, campaign api.CampaignSummary) {
	if verdicts.IsPlaceholder(campaign.Membership) {
		data, _ := LoadBaselines(ctx, cmd, campaign).Counts(campaign)
		cmdutil.WriteFields(w, "the arm's samples", data)
	}
}

func formatSpace(c *api.Campaign) string {
	if c.FollowDeployment {
		return c.Space + ", following deployment"
	}
	return c.Space
}

// writeCampaignSampleCounts prints the table of sample counts, with a row for training, for evaluation, or for each.
// Notes on the deadline and on cancelled samples follow it.
func writeCampaignSampleCounts(w io.Writer, c *api.Campaign) {
	var rows [][]string

	add := func(name string, counts api.Counts) {
		rows = append(rows, cmdutil.Row(name, counts.Requested, counts.Committed, counts.Abandoned, counts.InFlight,
			counts.Pending, counts.Rejected, counts.Replaced))
	}
	if c.Samples == 0 && c.Evaluation == nil {
		add("evaluation", c.Counts) // the campaign has no training samples
	} else {
		add("training", c.Counts)
	}

	givenUp := c.GivenUp
	if c.Evaluation != nil {
		add("evaluation", *c.Evaluation)
		givenUp += c.Evaluation.GivenUp
	}

	cmdutil.WriteTable(w, []string{
		"SAMPLES", "REQUESTED", "COMMITTED", "ABANDONED", "IN FLIGHT", "PENDING", "REJECTED", "REPLACED",
	}, rows)

	fmt.Fprint(w, DeadlineWarning(c))
	if givenUp > 0 {
		fmt.Fprintf(w, "\n%s more had been requested when the campaign was closed, and will not be generated.\n",
			humanize.Thousands(givenUp))
	}
}

// generatorTime formats a campaign's total generator time and the part spent loading.
func generatorTime(c *api.Campaign) string {
	if c.Spent == 0 {
		return ""
	}
	text := humanize.Seconds(c.Spent) + " of generator time, summed over all slots"
	if c.Loading > 0 {
		text += ", " + humanize.Seconds(c.Loading) + " of it loading"
	}
	return text
}

// formatGrowth describes the growth of a campaign's rounds, if any.
func formatGrowth(c *api.Campaign) string {
	if c.FirstSamples == 0 {
		return ""
	}
	return fmt.Sprintf(", growing from %s in the first", humanize.Count(c.FirstSamples, "sample"))
}

// formatSearch describes a campaign's search, if any: first rounds that only steer, and stay out of the training set.
func formatSearch(c *api.Campaign) string {
	if c.SearchRounds == 0 {
		return ""
	}
	return fmt.Sprintf("%s samples in the first %s; counted below, but not in later dataset versions",
		humanize.Thousands(c.SearchSamples), cmdutil.CountNoun(c.SearchRounds, "round"))
}

// WriteCampaignTable prints a table with one row per campaign.
func WriteCampaignTable(w io.Writer, list []api.CampaignSummary, baselines Baselines) {
	header := []string{"NAME", "STATE", "SPACE", "ROUND", "COMMITTED", "REQUESTED", "PRIORITY", "ENDS", "DEADLINE"}
	cmdutil.WriteList(w, header, list, func(s api.CampaignSummary) []string {
		completion := cmp.Or(s.Completion, new(api.Completion))
		deadline := humanize.UTC(s.Deadline)
		if deadline != "" && completion.Deadline != "" {
			deadline += " " + strings.ReplaceAll(completion.Deadline, "_", " ")
		}
		committed, requested := baselines.Counts(s)
		return cmdutil.Row(s.Name, humanize.CampaignState(s.State, s.Halt),
			s.Space, cmdutil.RoundOf(s.Round, s.WantedRounds()),
			committed, requested, s.Priority, humanize.UTC(completion.Expected), deadline)
	}, "PRIORITY", "ENDS", "DEADLINE") // these columns are omitted if they are empty
}

// WriteCampaigns prints the table of campaigns, and then the cause of each stall.
func WriteCampaigns(w io.Writer, list []api.CampaignSummary, baselines Baselines) {
	WriteCampaignTable(w, list, baselines)
	for _, s := range list {
		if s.Halt != "" {
			fmt.Fprintf(w, "\nCampaign %s is %s: %s\n",
				humanize.Printable(s.Name), humanize.CampaignState(s.State, s.Halt), humanize.Printable(s.Halt))
		}
	}
}
