package campaigncmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/loop"
)

// DeadlineUsage describes the format of a deadline in a flag's help.
const DeadlineUsage = "a date and time with its zone, such as 2030-12-31T18:00Z, or a duration from now, such as 2h or 3d"

// ForceFlag returns the flag --force, which accepts a deadline that cannot be met.
func ForceFlag() cli.Flag {
	return flags.Bool("force", "accept a deadline that cannot be met")
}

func prioritizeCommand() *cli.Command {
	return &cli.Command{
		Name:      "prioritize",
		Usage:     "set a campaign's scheduling priority",
		ArgsUsage: "NAME low|normal|high",
		Description: `Workers serve campaigns of higher priority before campaigns of lower priority.

Example:
   hone campaign prioritize loop high --reason "the demo is tomorrow"`,
		Flags: cmdutil.AuditFlags(),
		Action: cmdutil.TwoArgs("NAME", "PRIORITY", func(
			ctx context.Context, cmd *cli.Command, name, priority string,
		) error {
			campaign, err := cmdutil.NewClient(cmd).PrioritiseCampaign(ctx, name, api.Prioritise{
				Priority: priority,
				Steer:    cmdutil.AuditInfo(cmd),
			})
			return cmdutil.ShowResult(cmd, campaign, err, writeCampaign)
		}),
	}
}

func deadlineCommand() *cli.Command {
	return &cli.Command{
		Name:      "deadline",
		Usage:     "set or remove a campaign's deadline",
		ArgsUsage: "NAME WHEN|none",
		Description: "WHEN is " + DeadlineUsage + `.
A deadline that cannot be met is rejected, and the error gives the earliest feasible one.
A campaign that misses its deadline keeps running.

Examples:
   hone campaign deadline loop 3d
   hone campaign deadline loop none`,
		Flags: cmdutil.WithAuditFlags(ForceFlag()),
		Action: cmdutil.TwoArgs("NAME", "WHEN", func(ctx context.Context, cmd *cli.Command, name, when string) error {
			campaign, err := SetDeadline(ctx, cmdutil.NewClient(cmd),
				name, when, cmd.Bool("force"), cmdutil.AuditInfo(cmd))
			return cmdutil.ShowResult(cmd, campaign, err, writeCampaign)
		}),
	}
}

// SetDeadline sets a campaign's deadline, or removes it if when is "none". It sends an absolute time, because a
// relative one would shift on a retry.
func SetDeadline(
	ctx context.Context, client *api.Client, campaign, when string, force bool, audit api.Steer,
) (api.Campaign, error) {
	if when != "none" {
		deadline, err := loop.ParseDeadline(when)
		if err != nil {
			return api.Campaign{}, err
		}
		due := deadline.By(time.Now().UnixMicro())
		when = time.UnixMicro(due).UTC().Format(time.RFC3339)
	}
	return client.SetDeadline(ctx, campaign, api.SetDeadline{Deadline: when, Force: force, Steer: audit})
}

// formatDeadline formats a campaign's deadline and whether the campaign meets it.
func formatDeadline(c *api.Campaign) string {
	if c.Deadline == "" {
		return ""
	}

	text := humanize.UTC(c.Deadline)
	switch {
	case c.Completion == nil:
		return text
	case c.Ended() && c.Completion.Deadline == api.DeadlineKept:
		return text + ", met"
	case c.Ended() && c.Completion.Deadline == api.DeadlineMissed:
		return text + ", missed"
	}

	switch c.Completion.Deadline {
	case api.DeadlineKept:
		return text + ", on track"
	case api.DeadlineAtRisk:
		text += ", at risk"
	case api.DeadlineMissed:
		text += ", will be missed"
	}
	return text + humanize.Optional("; earliest feasible deadline: %s", humanize.UTC(c.Completion.Possible))
}

// formatETA formats a campaign's estimated completion time (ETA).
func formatETA(c *api.Completion) string {
	if c == nil || c.Expected == "" {
		return ""
	}
	if c.Earliest == c.Latest {
		return humanize.UTC(c.Expected)
	}
	return fmt.Sprintf("%s; 90%% interval %s to %s",
		humanize.UTC(c.Expected), humanize.UTC(c.Earliest), humanize.UTC(c.Latest))
}

// DeadlineWarning returns a warning if a campaign puts other campaigns' deadlines at risk, and "" otherwise.
func DeadlineWarning(c *api.Campaign) string {
	if c.Completion == nil || c.Completion.Endangers == "" {
		return ""
	}
	return fmt.Sprintf(
		"Warning: because of %s, these campaigns may miss their deadlines: %s. Add workers, or: hone campaign prioritize %[1]s low\n",
		c.Name, strings.ReplaceAll(c.Completion.Endangers, ",", ", "))
}

// bottlenecks describes each bottleneck that can slow a campaign.
var bottlenecks = map[string]string{
	api.LimitWorkers:   "the number of workers that have its generator",
	api.LimitNoWorker:  "no connected worker has its generator",
	api.LimitMemory:    "workers have too little memory for its generator",
	api.LimitOthers:    "campaigns that are more urgent, or smaller",
	api.LimitDeadlines: "campaigns with closer deadlines",
	api.LimitMoney:     "its money",
	api.LimitGates:     "gates, which are slower than the workers",
	api.LimitLoading:   "loading its generator",
}

// bottleneck returns the bottleneck of a campaign that is generating samples. A waiting campaign reports its own
// reason.
func bottleneck(c *api.Campaign) string {
	if c.Completion == nil || c.Waiting != "" {
		return ""
	}
	return bottlenecks[c.Completion.Limit]
}

// unlessNormal returns the priority, or "" if it is the default.
func unlessNormal(priority string) string {
	if priority == loop.PriorityNormal.String() {
		return ""
	}
	return priority
}
