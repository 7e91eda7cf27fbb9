package campaigncmd

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/space"
)

func setCommand() *cli.Command {
	return &cli.Command{
		Name:      "set",
		Usage:     "change a running campaign's keep_rounds, follow_deployment, weights or trust",
		ArgsUsage: "NAME KEY=VALUE...",
		Description: `The keys apply from the next round on. With keep_rounds, the samples of older rounds expire, and
garbage collection deletes them for good; keep_rounds=all lets no further round expire. trust=NAME@VERSION
accepts the changes in a version of the generator, so that all outcomes on its samples steer.

Example:
   hone campaign set nightly keep_rounds=90 follow_deployment=true weights=present`,
		Flags: cmdutil.AuditFlags(),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if cmd.NArg() < 2 {
				return usage.Errorf("name a campaign and a key, as in: hone campaign set nightly keep_rounds=90")
			}

			request := api.SetKeys{Steer: cmdutil.AuditInfo(cmd)}
			for _, assignment := range cmd.Args().Tail() {
				if err := setKey(&request, assignment); err != nil {
					return err
				}
			}
			campaign, err := cmdutil.NewClient(cmd).SetCampaignKeys(ctx, cmd.Args().First(), request)
			return cmdutil.ShowResult(cmd, campaign, err, writeCampaign)
		},
	}
}

// setKey adds KEY=VALUE to a request.
func setKey(request *api.SetKeys, assignment string) error {
	key, value, _ := strings.Cut(assignment, "=")
	switch key {
	case "keep_rounds":
		rounds, err := strconv.Atoi(value)
		if value != "all" && (err != nil || rounds < 1 || rounds > space.MaxRounds) {
			return usage.Errorf("%q: keep_rounds is all, or a number from 1 to %d", assignment, space.MaxRounds)
		}
		request.KeepRounds = &rounds
	case "follow_deployment":
		if value != "true" && value != "false" {
			return usage.Errorf("%q: follow_deployment is true or false", assignment)
		}
		request.FollowDeployment = new(value == "true")
	case "weights":
		if value != "round" && value != loop.WeightsPresent {
			return usage.Errorf("%q: weights is round or present", assignment)
		}
		request.Weights = value
	case "trust":
		if !strings.Contains(value, "@") {
			return usage.Errorf("%q: trust is a generator's NAME@VERSION", assignment)
		}
		request.Trust = value
	default:
		return usage.Errorf("%q cannot be set; write keep_rounds=N, follow_deployment=true, weights=present or trust=NAME@VERSION",
			assignment)
	}
	return nil
}

// formatKeptRounds describes a campaign's keep_rounds, and the rounds that have expired.
func formatKeptRounds(c *api.Campaign) string {
	expired := humanize.Optional("; the samples up to round %d have expired", c.ExpiredRounds)
	switch {
	case c.KeepRounds > 0:
		return fmt.Sprintf("the last %s%s", humanize.Count(c.KeepRounds, "round"), expired)
	case expired != "":
		return "all further rounds" + expired
	}
	return ""
}
