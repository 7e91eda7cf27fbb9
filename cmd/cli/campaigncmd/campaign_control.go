package campaigncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/examples/shapes"
	"hone/internal/humanize"
	"hone/loop"
)

// controlCommand returns the pause, resume or close command.
func controlCommand(
	verb, summary string, control func(*api.Client, context.Context, string, api.Steer) (api.Campaign, error),
) *cli.Command {
	return &cli.Command{
		Name:      verb,
		Usage:     summary,
		ArgsUsage: "NAME",
		Description: fmt.Sprintf(`Repeating the command has no effect.

Example:
   hone campaign %s loop --reason "the GPUs are needed elsewhere"`, verb),
		Flags: cmdutil.AuditFlags(),
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
			campaign, err := control(cmdutil.NewClient(cmd), ctx, name, cmdutil.AuditInfo(cmd))
			return cmdutil.ShowResult(cmd, campaign, err, writeCampaign)
		}),
	}
}

func extendCommand() *cli.Command {
	return &cli.Command{
		Name:      "extend",
		Usage:     "change a campaign's total samples, rounds or cost limit",
		ArgsUsage: "NAME",
		Description: `A number with a sign is relative to the current value. Later rounds share the remaining samples, and
a finished campaign restarts. The totals cannot go below what past rounds have already decided. If
the sample count is derived from money, future rounds are planned like the first until their actual
cost is known. With --samples-per-round, the campaign has no last round; --rounds gives it one again.

Examples:
   hone campaign extend loop --samples +6000 --rounds +4
   hone campaign extend loop --samples 12000 --rounds 8
   hone campaign extend loop --money +200 --rounds +2`,
		Flags: cmdutil.WithAuditFlags(
			flags.String("samples", "`N` training samples in total, or +N more"),
			flags.String("rounds", "`N` rounds in total, or +N more"),
			flags.String("samples-per-round", "continue without a last round, with `N` training samples in each"),
			flags.String("money", "a cost limit of `X` in total, or +X more; the campaign must have a price"),
		),
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
			if !cmd.IsSet("samples") && !cmd.IsSet("rounds") && !cmd.IsSet("money") && !cmd.IsSet("samples-per-round") {
				return cmdutil.Misusef(cmd, "needs --samples, --rounds or --money, or --samples-per-round")
			}

			campaign, err := cmdutil.NewClient(cmd).Campaign(ctx, name)
			if err != nil {
				return err
			}

			// Send absolute values with the expected version, which makes a retry idempotent.
			request := api.Extend{Steer: cmdutil.AuditInfo(cmd), Version: campaign.Version}
			if err := setSize(cmd, &campaign, &request); err != nil {
				return err
			}

			if text := cmd.String("money"); text != "" {
				money, err := strconv.ParseFloat(text, 64)
				if strings.HasPrefix(text, "+") {
					money += campaign.Money
				}
				if err != nil || !(money > 0 && money <= loop.MaxMoney) {
					return usage.Errorf("--money is an amount above 0, or one to add as in +200, not %q", text)
				}

				request.Money = &money
				if !cmd.IsSet("samples") {
					request.Samples = nil // the server derives the sample count from the money
				}
			}

			campaign, err = cmdutil.NewClient(cmd).ExtendCampaign(ctx, name, request)
			return cmdutil.ShowResult(cmd, campaign, err, writeCampaign)
		}),
	}
}

// setSize sets an extension's totals, or its samples per round, from the flags.
func setSize(cmd *cli.Command, campaign *api.Campaign, request *api.Extend) (err error) {
	if cmd.IsSet("samples-per-round") {
		text := cmd.String("samples-per-round")
		request.SamplesPerRound, err = applyAdjustment("--samples-per-round", text, campaign.SamplesPerRound)
		if err != nil || request.SamplesPerRound == 0 {
			return cmp.Or(err, usage.Errorf("--samples-per-round must be at least 1"))
		}
	}

	samples, err := applyAdjustment("--samples", cmd.String("samples"), campaign.Samples)
	if err != nil {
		return err
	}
	rounds, err := applyAdjustment("--rounds", cmd.String("rounds"), uint64(cmp.Or(campaign.Rounds, campaign.Round)))
	if err != nil {
		return err
	}

	// A campaign with a last round keeps the total that the flags omit. Any total would end another campaign.
	keepsTotals := campaign.Rounds > 0 && request.SamplesPerRound == 0
	if keepsTotals || cmd.IsSet("samples") {
		request.Samples = &samples
	}
	if keepsTotals || cmd.IsSet("rounds") {
		lastRound := int(rounds)
		request.Rounds = &lastRound
	}
	return nil
}

func gatesCommand() *cli.Command {
	return &cli.Command{
		Name:      "gates",
		Usage:     "change a campaign's gates, even while it runs",
		ArgsUsage: "NAME",
		Description: `The new gates apply to all samples that are not yet committed. hone gate list shows the available
gates, their parameters and the files that each requires. A gate that is given by name only has no
parameters afterwards. A dataset that is named without a version is pinned to its latest.

Example:
   hone campaign gates loop --gates format,visible --reason "blank images were accepted"`,
		Flags: cmdutil.WithAuditFlags(
			flags.String("gates", "the complete new list of `GATES`, "+cmdutil.GatesUsage+"; '' for none"),
			cmdutil.FalseRejectionsFlag("unchanged"),
		),
		Action: cmdutil.OneArg("NAME", func(ctx context.Context, cmd *cli.Command, name string) error {
			if !cmd.IsSet("gates") {
				return cmdutil.Misusef(cmd, "needs --gates, the complete new list of gates")
			}

			names, setups, err := spec.ParseGates(cmd.String("gates"))
			if err != nil {
				return usage.Errorf("--%v", err)
			}

			change := api.ChangeGates{
				Gates:           names,
				Parameters:      map[string]map[string]any{},
				FalseRejections: cmd.Float("false-rejections"),
				Steer:           cmdutil.AuditInfo(cmd),
			}
			for _, setup := range api.NewGateSetups(setups) {
				change.Parameters[setup.Gate] = setup.Parameters
			}

			campaign, err := cmdutil.NewClient(cmd).ChangeGates(ctx, name, change)
			return cmdutil.ShowResult(cmd, campaign, err, writeCampaign)
		}),
	}
}

// HaltRemedy explains how to recover a campaign that was paused automatically, whatever the cause. c.Steered records
// the pause; without that record, the remedy is the one for gates.
func HaltRemedy(c *api.Campaign) string {
	campaign := c.Name
	switch pause := c.Steered; {
	case pause != nil && pause.Withheld: // the privacy audit withheld a dataset version
		return fmt.Sprintf(
			"To audit the version again, change the parameters of gate privacy and resume the campaign; or close it without that version:\n"+
				"   hone campaign gates %[1]s --gates ...\n   hone campaign resume %[1]s\n   hone campaign close %[1]s",
			campaign)
	case pause != nil && !pause.Halt: // the cause is not the campaign's gates
		return "To continue, remove the cause and resume the campaign:\n   hone campaign resume " + campaign
	default: // no sample passes the gates
		return fmt.Sprintf(
			"To continue, fix the generator and restart its workers, or change the gates; then resume the campaign.\n"+
				"Every sample's attempts are reset:\n   hone campaign gates %s --gates NAME,...\n   hone campaign resume %s",
			campaign, campaign)
	}
}

// applyAdjustment applies a flag's value to current: N replaces it, and +N or -N changes it.
func applyAdjustment(flag, value string, current uint64) (uint64, error) {
	if value == "" {
		return current, nil
	}

	number := value
	sign := value[0]
	if sign == '+' || sign == '-' {
		number = value[1:]
	}

	n, err := strconv.ParseUint(number, 10, 40) // few enough bits that the sum cannot overflow
	switch {
	case err != nil:
		return 0, usage.Errorf("%s is a number, or a number to add as in +6000, not %q", flag, value)
	case sign == '+':
		return current + n, nil
	case sign == '-' && n > current:
		return 0, usage.Errorf("%s %s would be negative: the current value is %d", flag, value, current)
	case sign == '-':
		return current - n, nil
	}
	return n, nil
}

func watchCampaignCommand() *cli.Command {
	return &cli.Command{
		Name:      "watch",
		Usage:     "print a line whenever a campaign changes, until it ends",
		ArgsUsage: "[CAMPAIGN]",
		Description: `Exits with 0 if the campaign ends as done, and with 1 if it ends as done_short or closed.

Example:
   hone campaign watch loop --output json`,
		Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, name string) error {
			// Fail without the long retries below if the server is unreachable from the start.
			if _, err := cmdutil.NewClient(cmd).Campaign(ctx, name); err != nil {
				return err
			}

			// Keep watching across a server restart.
			retrying := cmdutil.NewClient(cmd)
			retrying.Patience = watchTimeout
			for campaign, err := range retrying.WatchCampaign(ctx, name) {
				if err != nil {
					return err
				}

				writeLine := func(w io.Writer) { fmt.Fprintln(w, WatchLine(time.Now(), &campaign)) }
				if err := cmdutil.Show(cmd, campaign, writeLine); err != nil {
					return err
				}

				if campaign.Ended() && campaign.State != api.CampaignDone {
					return endedEarly(&campaign)
				}
			}

			return nil
		}),
	}
}

// endedEarly returns the error for a campaign that has ended before it was done.
func endedEarly(c *api.Campaign) error {
	if verdicts.IsPlaceholder(c.Membership) {
		return fmt.Errorf("campaign %s ended %s in round %s", c.Name, c.State, cmdutil.RoundOf(c.Round, c.Rounds))
	}
	return fmt.Errorf("campaign %s ended %s with %s of %s", c.Name, c.State,
		humanize.Thousands(c.Committed), humanize.Count(c.Requested+c.GivenUp, "sample"))
}

// watchTimeout is how long watch retries an unreachable server.
const watchTimeout = time.Minute

// WatchLine summarises a campaign in one line.
func WatchLine(at time.Time, c *api.Campaign) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %-10s  round %s",
		at.UTC().Format(cmdutil.ClockLayout), humanize.CampaignState(c.State, c.Halt), cmdutil.RoundOf(c.Round, c.Rounds))
	if !verdicts.IsPlaceholder(c.Membership) {
		fmt.Fprintf(&b, "  %s of %s committed", humanize.Thousands(c.Committed), humanize.Thousands(c.Requested))
	}

	addCount := func(count uint64, label string) {
		if count > 0 {
			fmt.Fprintf(&b, ", %s %s", humanize.Thousands(count), label)
		}
	}
	addCount(c.InFlight, "in flight")
	addCount(c.Rejected, "rejected")
	addCount(c.Abandoned, "abandoned")
	addCount(c.GivenUp, "given up")

	if c.Waiting != "" {
		fmt.Fprintf(&b, "; waits for %s", c.Waiting)
	} else if c.Halt != "" {
		fmt.Fprintf(&b, "; %s", c.Halt)
	}
	return humanize.Printable(b.String())
}

// stateSince formats a campaign's state and, if the latest pause, resume or close set it, the time and author. A
// running campaign may be shown as "stalled", which no command sets, so that state has neither.
func stateSince(c *api.Campaign) string {
	lastControl := c.Steered
	state := humanize.CampaignState(c.State, c.Halt)
	if lastControl == nil || lastControl.To != state {
		return state
	}
	return c.State + " since " + humanize.UTC(lastControl.At) + humanize.Optional(" by %s", lastControl.Author)
}

// stateReason returns the reason given for the campaign's state, or why it has ended early.
func stateReason(c *api.Campaign) string {
	stallReason, lastControl := c.Halt, c.Steered
	switch {
	case stallReason != "" && c.Waiting == "": // "waiting for" does not say why
		return stallReason
	case lastControl != nil && lastControl.To == c.State: // the latest pause, resume or close still holds
		if lastControl.Halt { // paused because no sample passes the gates
			return "" // shown under "waiting for" instead
		}
		return lastControl.Reason
	case c.Stopped != nil:
		return c.Stopped.Reason
	}
	return ""
}

// describeAmendment describes one change to a campaign.
func describeAmendment(a *api.Amendment) (text string) {
	switch {
	case a.Deadline == "none":
		text = "deadline removed"
	case a.Deadline != "":
		text = "deadline set to " + humanize.UTC(a.Deadline)
	case a.Priority != "":
		text = "priority set to " + a.Priority
	case a.Keys != "":
		text = "keys set to " + a.Keys
	case a.Gates != "":
		text = "gates set to " + a.Gates
	case a.Space != "":
		text = "space set to " + a.Space
	case a.Policy != "":
		text = "policy set to " + a.Policy
	case a.SamplesPerRound > 0:
		text = humanize.Thousands(a.SamplesPerRound) + " samples in each round, without a last one"
		text += humanize.Optional(", cost limit %.2f", a.Money)
	default:
		text = "total set to " + humanize.Count(a.Samples, "sample") + " in " + humanize.Count(a.Rounds, "round")
		text += humanize.Optional(", cost limit %.2f", a.Money)
	}

	return text + humanize.Optional(" by %s", a.Author) + humanize.Optional(" (%s)", a.Reason)
}

// createCampaign creates a campaign and prints the next steps.
func createCampaign(ctx context.Context, cmd *cli.Command, text []byte) error {
	create := cmdutil.NewClient(cmd).CreateCampaign
	if cmd.Bool("force") {
		create = cmdutil.NewClient(cmd).ForceCampaign
	}

	put, err := create(ctx, text)
	writePut := func(w io.Writer, put *api.Put) { cmdutil.WritePut(w, "campaign", put) }
	if err := cmdutil.ShowResult(cmd, put, err, writePut); err != nil {
		return err
	}
	cmdutil.Paragraph(cmd.ErrWriter, "", put.Warning)

	campaign, err := cmdutil.NewClient(cmd).Campaign(ctx, put.Name)
	if err != nil {
		return nil //nolint:nilerr // the campaign was created; the rest is only a hint
	}

	fmt.Fprint(cmd.ErrWriter, DeadlineWarning(&campaign))
	if cmd.String("output") == cmdutil.OutputTable {
		writeNextSteps(cmd.ErrWriter, &campaign)
	}
	return nil
}

// WorkerCommandLine returns the command line that starts a worker for a generator.
func WorkerCommandLine(generator string) string {
	if generator == shapes.GeneratorName {
		return "hone work"
	}
	return fmt.Sprintf("hone work --generator-cmd %s=\"CMD ...\"", generator)
}

// writeNextSteps prints a new campaign's status and the commands to run next.
func writeNextSteps(w io.Writer, c *api.Campaign) {
	switch {
	case c.Ended():
		fmt.Fprintf(w, "It is %s.\n", humanize.CampaignState(c.State, c.Halt))
	case c.Waiting != "":
		fmt.Fprintf(w, "It waits for %s.\n", humanize.Printable(c.Waiting))
	default:
		fmt.Fprintln(w, "Its samples are being generated.")
	}

	if c.Wait.Code == api.WaitWorker {
		fmt.Fprintf(w, "Start one:     %s\n", WorkerCommandLine(c.Wait.Generator))
	}

	if c.Rounds != 1 {
		if c.Samples == 0 { // no training samples: the campaign only generates evaluation samples
			fmt.Fprintf(w,
				"Evaluate:      each round is published as %s@ROUND; seal a model evaluated on it, and the next round is decided\n",
				loop.EvaluationSet(c.Name))
		} else if len(c.ModelLines) == 0 && c.Rounds == 0 {
			fmt.Fprintf(w, "Train on it:   each round is published as %s@ROUND; new photographs begin the next\n", c.Name)
		} else {
			fmt.Fprintf(w,
				"Train on it:   each round is published as %s@ROUND; seal the model trained on it, and the next round is decided\n",
				c.Name)
		}
	}

	// formatDeadline gives "TIME" or "TIME, OUTLOOK", such as "TIME, at risk". The time alone is no news to the user.
	deadline := formatDeadline(c)
	if hasOutlook := strings.Contains(deadline, ","); hasOutlook {
		fmt.Fprintf(w, "Its deadline:  %s\n", deadline)
	}
	fmt.Fprintf(w, "Follow it:     hone campaign watch %s\n", c.Name)
}
