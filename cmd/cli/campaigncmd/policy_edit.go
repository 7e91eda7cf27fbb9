package campaigncmd

import (
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
)

// The commands pin, unpin, ban and unban each name a slice and edit the policy's document.

// sliceFlags returns the flags that the four commands share, and a command's extra ones.
func sliceFlags(extra ...cli.Flag) []cli.Flag {
	where := flags.String("where", "the `SLICE`, as in 'light=low & scale=near'")
	return slices.Concat([]cli.Flag{where}, extra, editFlags("policy"))
}

func expiresFlag() cli.Flag {
	return flags.OptionalString("expires", "the last `DAY` on which it applies, as YYYY-MM-DD in UTC", "never")
}

const editHelp = "The command edits the stored document, keeping its comments and order, and creates the next version.\n" +
	"POLICY is a name, NAME@VERSION of the latest version, or a file that has the name; the file is not changed.\n\n"

// sliceAction returns the action of a command that edits the slice --where in POLICY. The action checks that
// --where and the required flags are set, and prints the result of edit.
func sliceAction(
	edit func(
		ctx context.Context, cmd *cli.Command, policy string, slice map[string]string, reason api.Because,
	) (api.PolicyEdited, error),
	required ...string,
) cli.ActionFunc {
	return cmdutil.OneArg("POLICY", func(ctx context.Context, cmd *cli.Command, reference string) error {
		if err := cmdutil.RequireFlags(cmd, append([]string{"where"}, required...)...); err != nil {
			return err
		}

		slice, err := spec.ParsePredicates(cmd.String("where"))
		if err != nil {
			return usage.Errorf("--where: %v", err)
		}

		if day := cmd.String("expires"); day != "" {
			if _, err := time.Parse(time.DateOnly, day); err != nil {
				return usage.Errorf("--expires is a day, as in 2030-12-31, not %q", day)
			}
		}

		policy, reason, err := editedPolicy(ctx, cmd, reference, policyName)
		if err != nil {
			return err
		}
		edited, err := edit(ctx, cmd, policy, slice, reason)
		return cmdutil.ShowResult(cmd, edited, err, writeEdited)
	})
}

// releaseAction returns the action of a command that removes a pin or a ban.
func releaseAction(
	release func(*api.Client, context.Context, string, api.Release) (api.PolicyEdited, error),
) cli.ActionFunc {
	return sliceAction(
		func(
			ctx context.Context, cmd *cli.Command, name string, slice map[string]string, reason api.Because,
		) (api.PolicyEdited, error) {
			return release(cmdutil.NewClient(cmd), ctx, name, api.Release{Slice: slice, Because: reason})
		})
}

func pinCommand() *cli.Command {
	return &cli.Command{
		Name:      "pin",
		Usage:     "fix a slice's share of every training mixture, regardless of the evidence",
		ArgsUsage: "POLICY",
		Description: `The slice gets its own component with this share; other components can still draw from the slice.
Pinning a slice again updates its share.
` + editHelp + `Example:
   hone policy pin careful --where 'light=low & scale=near' --share 10% --reason "the night shift begins" --expires 2030-12-31`,
		Flags: sliceFlags(flags.String("share", "the slice's `SHARE`, such as 10% or 0.1"), expiresFlag()),
		Action: sliceAction(
			func(
				ctx context.Context, cmd *cli.Command, name string, slice map[string]string, reason api.Because,
			) (api.PolicyEdited, error) {
				share, err := parseShareFlag("share", cmd.String("share"))
				if err != nil {
					return api.PolicyEdited{}, err
				}
				return cmdutil.NewClient(cmd).PinSlice(ctx, name, api.Pin{
					Slice:   slice,
					Share:   share,
					Expires: cmd.String("expires"),
					Because: reason,
				})
			}, "share", "reason"), // the required flags
	}
}

func unpinCommand() *cli.Command {
	return &cli.Command{
		Name:      "unpin",
		Usage:     "remove a pin, so that the evidence determines the slice's share again",
		ArgsUsage: "POLICY",
		Description: "The slice gives up its pinned share gradually, over the next rounds.\n" + editHelp +
			"Example:\n   hone policy unpin careful --where 'light=low & scale=near'",
		Flags:  sliceFlags(),
		Action: releaseAction((*api.Client).UnpinSlice),
	}
}

func banCommand() *cli.Command {
	return &cli.Command{
		Name:      "ban",
		Usage:     "exclude a slice and its sub-slices from boosting and probing",
		ArgsUsage: "POLICY",
		Description: `The base component still draws from the slice, and its rows still count as evidence.
` + editHelp + `Example:
   hone policy ban careful --where background=metal --reason "the renderer is broken there"`,
		Flags: sliceFlags(expiresFlag()),
		Action: sliceAction(
			func(
				ctx context.Context, cmd *cli.Command, name string, slice map[string]string, reason api.Because,
			) (api.PolicyEdited, error) {
				return cmdutil.NewClient(cmd).BanSlice(ctx, name, api.Ban{
					Slice:   slice,
					Expires: cmd.String("expires"),
					Because: reason,
				})
			}, "reason"), // the required flag
	}
}

func unbanCommand() *cli.Command {
	return &cli.Command{
		Name:        "unban",
		Usage:       "remove a ban",
		ArgsUsage:   "POLICY",
		Description: editHelp + "Example:\n   hone policy unban careful --where background=metal",
		Flags:       sliceFlags(),
		Action:      releaseAction((*api.Client).UnbanSlice),
	}
}

// adoptCommand switches a campaign to a policy version.
func adoptCommand() *cli.Command {
	return &cli.Command{
		Name:      "policy",
		Usage:     "switch a campaign to a policy version from its next round on",
		ArgsUsage: "NAME POLICY",
		Description: policyHelp + ` A name means the stable version. A file that differs from
the stored policy of its name is stored under another name, so other campaigns are not affected.
Decided rounds keep their policy. The command fails if the policy cannot decide the campaign's next
round. Repeating it has no effect.

Example:
   hone campaign policy loop careful@4 --reason "more exploration"`,
		Flags: cmdutil.AuditFlags(),
		Action: cmdutil.TwoArgs("NAME", "POLICY", func(
			ctx context.Context, cmd *cli.Command, name, reference string,
		) error {
			policy, version, err := adoptablePolicy(ctx, cmd, name, reference)
			if err != nil {
				return err
			}
			campaign, err := cmdutil.NewClient(cmd).AdoptPolicy(ctx, name, api.Adopt{
				Policy:  policy,
				Version: version,
				Steer:   cmdutil.AuditInfo(cmd),
			})
			return cmdutil.ShowResult(cmd, campaign, err, writeCampaign)
		}),
	}
}

// adoptablePolicy returns the stored policy that a reference names for a campaign. It stores a file's policy first.
func adoptablePolicy(
	ctx context.Context, cmd *cli.Command, campaign, reference string,
) (name string, version int, err error) {
	policy, err := findPolicy(ctx, cmd, reference)
	if err != nil {
		return "", 0, err
	}
	c, err := cmdutil.NewClient(cmd).Campaign(ctx, campaign)
	if err != nil {
		return "", 0, err
	}

	store := policyStore{cmd: cmd, user: campaign, owner: c.Owner}
	stored, err := store.reference(ctx, policy)
	if err == nil {
		err = store.put(ctx)
	}
	if err != nil {
		return "", 0, err
	}
	return usage.ParseVersioned(stored)
}
