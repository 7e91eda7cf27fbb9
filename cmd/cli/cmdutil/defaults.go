package cmdutil

import (
	"context"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/loop/space"
)

// OnlyCampaign returns the name of the only campaign that the caller can see, for a command line that names none.
// Commands that pause, reconfigure or delete a campaign do not use it: they need the name.
func OnlyCampaign(ctx context.Context, cmd *cli.Command) (string, error) {
	if name := latestCampaign(ctx); name != "" {
		Notef(cmd, "using the campaign of the latest run, %s", name)
		return name, nil
	}

	campaigns, err := NewClient(cmd).Campaigns(ctx)
	return onlyName(cmd, "campaign", "CAMPAIGN",
		lists.Map(campaigns, func(s api.CampaignSummary) string { return s.Name }), err)
}

// onlySpace is like OnlyCampaign for spaces. argument is how the command line would name one.
func onlySpace(ctx context.Context, cmd *cli.Command, argument string) (string, error) {
	spaces, err := NewClient(cmd).ListSpaces(ctx)
	names := lists.Map(spaces, func(d api.Defined) string { return d.Name })

	// The space that --camera adds does not count, so that a command that worked before it still works.
	own := lists.Filter(names, func(name string) bool {
		return !slices.ContainsFunc(names, func(base string) bool { return space.IsCameraSpace(name, base) })
	})
	return onlyName(cmd, "space", argument, own, err)
}

// SpaceArgument returns a command's one argument, NAME[@VERSION], which defaults to the only space.
func SpaceArgument(ctx context.Context, cmd *cli.Command) (name string, version int, err error) {
	if cmd.NArg() == 0 {
		name, err = onlySpace(ctx, cmd, "NAME")
		return name, 0, err
	}

	args, err := Arguments(cmd, "NAME")
	if err != nil {
		return "", 0, err
	}
	return usage.ParseVersioned(args[0])
}

// OnCampaign is like OneArg for the argument CAMPAIGN, which defaults to [OnlyCampaign].
func OnCampaign(action func(ctx context.Context, cmd *cli.Command, campaign string) error) cli.ActionFunc {
	return func(ctx context.Context, cmd *cli.Command) error {
		if cmd.NArg() > 0 {
			return OneArg("CAMPAIGN", action)(ctx, cmd)
		}
		campaign, err := OnlyCampaign(ctx, cmd)
		if err != nil {
			return err
		}
		return action(ctx, cmd, campaign)
	}
}

// RequireSpace is like RequireFlags for --space and the other flags, but sets a missing --space to the server's only
// space.
func RequireSpace(ctx context.Context, cmd *cli.Command, others ...string) error {
	if err := RequireFlags(cmd, others...); err != nil || cmd.IsSet("space") {
		return err
	}
	space, err := onlySpace(ctx, cmd, "--space")
	if err != nil {
		return err
	}
	return cmd.Set("space", space)
}

// onlyName returns the name if there is exactly one, and reports the choice on stderr. Otherwise it returns listErr,
// the error of listing the names, or a usage error that asks for the argument.
func onlyName(cmd *cli.Command, kind, argument string, names []string, listErr error) (string, error) {
	if listErr != nil {
		return "", listErr
	}
	if len(names) != 1 {
		return "", usage.Errorf("%s needs %s, because the server has %s (hone %s list)",
			cmd.FullName(), argument, CountNoun(len(names), kind), kind)
	}
	Notef(cmd, "using the only %s, %s", kind, names[0])
	return names[0], nil
}

type latestRunKey struct{}

// WithLatestRun returns a context that names the experiment of a project's latest run. [OnlyCampaign] then returns its
// arm hone.
func WithLatestRun(ctx context.Context, experiment string) context.Context {
	return context.WithValue(ctx, latestRunKey{}, experiment)
}

// LatestRun returns the experiment that [WithLatestRun] has named, or "".
func LatestRun(ctx context.Context) string {
	experiment, _ := ctx.Value(latestRunKey{}).(string)
	return experiment
}

func latestCampaign(ctx context.Context) string {
	if LatestRun(ctx) == "" {
		return ""
	}
	return arms.Campaign(LatestRun(ctx), arms.Hone, 0)
}

// RequireCampaign is like RequireFlags for --campaign, but sets it to the default campaign, if there is one.
func RequireCampaign(ctx context.Context, cmd *cli.Command) error {
	if name := latestCampaign(ctx); name != "" && !cmd.IsSet("campaign") {
		return cmd.Set("campaign", name)
	}
	return RequireFlags(cmd, "campaign")
}
