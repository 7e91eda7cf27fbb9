package cmdutil

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/loop/space"
	"hone/spec/usage"
)

// OnlyCampaign returns the name of the only campaign that the caller can see, for a command line that names none.
// Commands that pause, reconfigure or delete a campaign do not use it: they need the name.
func OnlyCampaign(c *cli.Context) (string, error) {
	if name := latestCampaign(c); name != "" {
		Notef(c, "using the campaign of the latest run, %s", name)
		return name, nil
	}

	campaigns, err := NewClient(c).Campaigns(c.Context)
	return onlyName(c, "campaign", "CAMPAIGN",
		lists.Map(campaigns, func(s api.CampaignSummary) string { return s.Name }), err)
}

// onlySpace is like OnlyCampaign for spaces. argument is how the command line would name one.
func onlySpace(c *cli.Context, argument string) (string, error) {
	spaces, err := NewClient(c).ListSpaces(c.Context)
	names := lists.Map(spaces, func(d api.Defined) string { return d.Name })

	// The space that --camera adds does not count, so that a command that worked before it still works.
	own := lists.Filter(names, func(name string) bool {
		return !slices.ContainsFunc(names, func(base string) bool { return space.IsCameraSpace(name, base) })
	})
	return onlyName(c, "space", argument, own, err)
}

// SpaceArgument returns a command's one argument, NAME[@VERSION], which defaults to the only space.
func SpaceArgument(c *cli.Context) (name string, version int, err error) {
	if c.NArg() == 0 {
		name, err = onlySpace(c, "NAME")
		return name, 0, err
	}
	return versionedArgument(c)
}

// versionedArgument parses a command's one argument, NAME[@VERSION].
func versionedArgument(c *cli.Context) (name string, version int, err error) {
	args, err := Arguments(c, "NAME")
	if err != nil {
		return "", 0, err
	}
	return usage.ParseVersioned(args[0])
}

// OnCampaign is like OneArg for the argument CAMPAIGN, which defaults to [OnlyCampaign].
func OnCampaign(action func(c *cli.Context, campaign string) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.NArg() > 0 {
			return OneArg("CAMPAIGN", action)(c)
		}
		campaign, err := OnlyCampaign(c)
		if err != nil {
			return err
		}
		return action(c, campaign)
	}
}

// RequireSpace is like RequireFlags for --space and the other flags, but sets a missing --space to the server's only
// space.
func RequireSpace(c *cli.Context, others ...string) error {
	if err := RequireFlags(c, others...); err != nil || c.IsSet("space") {
		return err
	}
	space, err := onlySpace(c, "--space")
	if err != nil {
		return err
	}
	return c.Set("space", space)
}

// onlyName returns the name if there is exactly one, and reports the choice on stderr. Otherwise it returns listErr,
// the error of listing the names, or a usage error that asks for the argument.
func onlyName(c *cli.Context, kind, argument string, names []string, listErr error) (string, error) {
	if listErr != nil {
		return "", listErr
	}
	if len(names) != 1 {
		return "", usage.Errorf("%s needs %s, because the server has %s (hone %s list)",
			c.Command.HelpName, argument, CountNoun(len(names), kind), kind)
	}
	Notef(c, "using the only %s, %s", kind, names[0])
	return names[0], nil
}

type latestRunKey struct{}

// SetLatestRun names the experiment of a project's latest run. [OnlyCampaign] then returns its arm hone.
func SetLatestRun(c *cli.Context, experiment string) {
	c.Context = context.WithValue(c.Context, latestRunKey{}, experiment)
}

// LatestRun returns the experiment that [SetLatestRun] has named, or "".
func LatestRun(c *cli.Context) string {
	experiment, _ := c.Context.Value(latestRunKey{}).(string)
	return experiment
}

func latestCampaign(c *cli.Context) string {
	if LatestRun(c) == "" {
		return ""
	}
	return arms.Campaign(LatestRun(c), arms.Hone, 0)
}

// RequireCampaign is like RequireFlags for --campaign, but sets it to the default campaign, if there is one.
func RequireCampaign(c *cli.Context) error {
	if name := latestCampaign(c); name != "" && !c.IsSet("campaign") {
		return c.Set("campaign", name)
	}
	return RequireFlags(c, "campaign")
}
