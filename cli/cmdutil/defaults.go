package cmdutil

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/internal/lists"
)

// CampaignArgument returns the one positional argument or, if there is none, the server's only campaign. Commands that
// stop, change or delete a campaign do not use it: they need the name.
func CampaignArgument(c *cli.Context) (string, error) {
	_, missing := Arguments(c, "CAMPAIGN")
	if c.NArg() > 0 {
		return c.Args().First(), missing
	}
	campaigns, _ := NewClient(c).Campaigns(c.Context) // without a list, the usage error applies
	return onlyName(lists.Map(campaigns, func(s api.CampaignSummary) string { return s.Name }), "campaign", missing)
}

// OnCampaign returns an action that passes the result of CampaignArgument to action.
func OnCampaign(action func(c *cli.Context, campaign string) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		campaign, err := CampaignArgument(c)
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
	spaces, _ := NewClient(c).ListSpaces(c.Context) // without a list, the usage error applies
	space, err := onlyName(lists.Map(spaces, func(d api.Defined) string { return d.Name }), "space", RequireFlags(c, "space"))
	if err != nil {
		return err
	}
	return c.Set("space", space)
}

// onlyName returns the name if there is exactly one, and otherwise the usage error missing.
func onlyName(names []string, kind string, missing error) (string, error) {
	switch len(names) {
	case 0:
		return "", missing
	case 1:
		return names[0], nil
	}
	return "", fmt.Errorf("%w: there are %d, which hone %s list shows", missing, len(names), kind)
}
