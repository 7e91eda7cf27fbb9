package campaigncmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// proposalCommands returns the commands for rounds that need approval. A campaign with `decide: propose` does not open
// a decided round, but offers it as a proposal. A user's approval or rejection of the proposal is its ruling.
func proposalCommands() []*cli.Command {
	return []*cli.Command{
		previewCommand(),
		{
			Name:      "proposals",
			Usage:     "list a campaign's proposals with their author and status",
			ArgsUsage: "[CAMPAIGN]",
			Description: "Applies to campaigns with `decide: propose`.\n\n" + `Example:
   hone round proposals loop`,
			Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, campaign string) error {
				list, err := cmdutil.NewClient(cmd).Proposals(ctx, campaign)
				return cmdutil.ShowResult(cmd, api.ProposalList{Proposals: list}, err, writeProposals)
			}),
		},
		{
			Name:      "propose",
			Usage:     "request a new proposal for the next round",
			ArgsUsage: "[CAMPAIGN]",
			Description: `Decides the round again, without earlier amendments, and replaces any pending proposal. After a
rejection, a campaign proposes again automatically only when it has new evidence or a different
policy.

Example:
   hone round propose loop --reason "the labels are fixed"`,
			Flags: cmdutil.AuditFlags(),
			Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, campaign string) error {
				p, err := cmdutil.NewClient(cmd).ProposeRound(ctx, campaign, cmdutil.AuditInfo(cmd))
				return cmdutil.ShowResult(cmd, p, err, writeProposal)
			}),
		},
		rulingCommand("approve", "approve a proposed round and open it exactly as proposed",
			"With N or --digest, repeating the command never approves another round.",
			"the night shift needs it", (*api.Client).ApproveRound),
		rulingCommand("reject", "reject a proposed round",
			"The campaign waits for new evidence, another policy, or `hone round propose`.",
			"too much glare", (*api.Client).RejectRound),
		amendCommand(),
	}
}

// digestFlag identifies the proposal that the user reviewed.
func digestFlag() cli.Flag {
	return flags.String("digest", "act only if the proposal's digest, as shown by preview, starts with `DIGEST`")
}

// selectedProposal returns the last proposal of the round named by CAMPAIGN N. It need not be pending, which makes
// repeated commands idempotent. Without N, it returns the pending proposal.
func selectedProposal(ctx context.Context, cmd *cli.Command) (api.Proposal, error) {
	campaign, round, err := roundArguments(ctx, cmd)
	if err != nil {
		return api.Proposal{}, err
	}

	list, err := cmdutil.NewClient(cmd).Proposals(ctx, campaign)
	if err != nil {
		return api.Proposal{}, err
	}

	var last *api.Proposal
	for i := range list { // round is 0 without N
		if list[i].Round == round || (round == 0 && list[i].State == api.ProposalWaiting) {
			last = &list[i]
		}
	}

	if last == nil && round == 0 {
		return api.Proposal{}, loop.NotFound("round",
			"no round of campaign %q waits for approval (hone round proposals %[1]s)", campaign)
	}

	if last == nil {
		return api.Proposal{}, loop.NotFound("round",
			"no round %d of campaign %q is proposed (rounds wait for approval only if the campaign has decide: propose)",
			round, campaign)
	}

	// --digest guards against ruling on a proposal that was replaced after the user reviewed it.
	reviewed := strings.TrimPrefix(cmd.String("digest"), "sha256:")
	if !strings.HasPrefix(strings.TrimPrefix(last.Digest.String(), "sha256:"), reviewed) {
		return api.Proposal{}, loop.Conflict("digest",
			"the proposal has changed to %s: review it first (hone round preview %s %d)",
			last.Digest, campaign, last.Round)
	}
	return *last, nil
}

// rulingCommand returns the approve or reject command, which rules on a proposal by calling send.
func rulingCommand(
	verb, summary, details, exampleReason string,
	send func(*api.Client, context.Context, string, int, api.Rule) (api.Proposal, error),
) *cli.Command {
	return &cli.Command{
		Name:      verb,
		Usage:     summary,
		ArgsUsage: "[CAMPAIGN] [N]",
		Description: fmt.Sprintf(`N defaults to the round that waits for approval.
%s

Example:
   hone round %s loop --reason %q`, details, verb, exampleReason),
		Flags: append(cmdutil.AuditFlags(), digestFlag()),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			proposal, err := selectedProposal(ctx, cmd)
			if err != nil {
				return err
			}
			proposal, err = send(cmdutil.NewClient(cmd), ctx, proposal.Campaign, proposal.Round, api.Rule{
				Digest: proposal.Digest,
				Steer:  cmdutil.AuditInfo(cmd),
			})
			return cmdutil.ShowResult(cmd, proposal, err, writeProposal)
		},
	}
}

func amendCommand() *cli.Command {
	return &cli.Command{
		Name:      "amend",
		Usage:     "pin or ban a slice in a proposed round",
		ArgsUsage: "[CAMPAIGN] [N]",
		Description: `Decides the round again from the same evidence, with the change applied to this round only, and
creates a new proposal to review and approve. Earlier amendments are kept. To affect all future
rounds, change the policy. N defaults to the round that waits for approval.

Examples:
   hone round amend loop 4 --where 'light=low & glove=yes' --share 10% --reason "the night shift"
   hone round amend loop 4 --where 'light=glare' --ban --reason "the camera is being replaced"`,
		Flags: slices.Concat([]cli.Flag{
			flags.String("where", "the `SLICE`, such as 'light=low & glove=yes'"),
			flags.String("share", "give the slice this `SHARE` of the training mixture, such as 10% or 0.1"),
			flags.Bool("ban", "exclude the slice and its sub-slices from boosting and probing"),
		}, cmdutil.AuditFlags(), []cli.Flag{digestFlag()}),
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if err := cmdutil.RequireFlags(cmd, "where"); err != nil {
				return err
			}

			slice, err := spec.ParsePredicates(cmd.String("where"))
			if err != nil {
				return usage.Errorf("--where: %v", err)
			}
			if cmd.IsSet("share") == cmd.Bool("ban") {
				return cmdutil.Misusef(cmd, "needs --share or --ban, and not both")
			}

			override := space.Override{Slice: slice}
			var amend api.Amend
			if cmd.Bool("ban") {
				amend.Bans = []space.Override{override}
			} else {
				override.Share, err = parseShareFlag("share", cmd.String("share"))
				if err != nil {
					return err
				}
				amend.Pins = []space.Override{override}
			}

			proposal, err := selectedProposal(ctx, cmd)
			if err != nil {
				return err
			}
			amend.Rule = api.Rule{Digest: proposal.Digest, Steer: cmdutil.AuditInfo(cmd)}
			proposal, err = cmdutil.NewClient(cmd).AmendRound(ctx, proposal.Campaign, proposal.Round, amend)
			return cmdutil.ShowResult(cmd, proposal, err, writeProposal)
		},
	}
}

func writeProposals(w io.Writer, list *api.ProposalList) {
	header := []string{"SERIAL", "ROUND", "PROPOSED", "BY", "WHY", "STATE", "RULED BY", "BECAUSE", "DIGEST"}
	cmdutil.WriteList(w, header, list.Proposals, func(p api.Proposal) []string {
		ruling := cmp.Or(p.Ruling, new(api.Ruling)) // blank cells while the proposal waits
		return cmdutil.Row(p.Serial, p.Round, humanize.UTC(p.At), p.Author,
			p.Reason, p.State, ruling.Author, ruling.Reason, "sha256:"+shortDigest(p.Digest))
	})
}

func writeProposal(w io.Writer, p *api.Proposal) {
	cmdutil.WriteFields(w,
		"round", fmt.Sprintf("%d of campaign %s, proposal %d", p.Round, p.Campaign, p.Serial),
		"state", proposalState(p),
		"proposed", fmt.Sprintf("%s by %s", humanize.UTC(p.At), p.Author),
		"reason", p.Reason,
		"digest", p.Digest.String(),
	)

	// Hide changes that are only rounding differences.
	changes := lists.Filter(p.Changes, func(s api.ShareChange) bool { return math.Abs(s.To-s.From) >= minShareChange })
	if len(changes) > 0 {
		fmt.Fprintln(w)
		writeShares(w, changes)
	}

	if p.State == api.ProposalWaiting && p.AwaitedScenarios == 0 {
		fmt.Fprintf(w,
			"\nReview it:     hone round preview %s %d\nApprove it:    hone round approve %s %d --digest %s\n",
			p.Campaign, p.Round, p.Campaign, p.Round, shortDigest(p.Digest))
	}
}

// shortDigest returns the 12 digits after "sha256:".
func shortDigest(digest loop.Digest) string { return digest.String()[7:19] }

// proposalState describes a proposal's status, with the ruling's author and reason.
func proposalState(p *api.Proposal) string {
	r := p.Ruling
	if p.AwaitedScenarios > 0 {
		return "waiting for a job to submit " + cmdutil.CountNoun(p.AwaitedScenarios, "scenario")
	}
	if r == nil {
		return "waiting for approval"
	}
	return p.State + " at " + humanize.UTC(r.At) +
		humanize.Optional(" by %s", r.Author) + humanize.Optional(": %s", r.Reason)
}

// writeShares prints how each slice's share of the mixture changes. The column SAMPLES appears only if some slice has a
// quota.
func writeShares(w io.Writer, changes []api.ShareChange) {
	hasQuotas := slices.ContainsFunc(changes, func(s api.ShareChange) bool { return s.Quota > 0 })
	header := []string{"SLICE", "FROM", "TO", "CHANGE", "SAMPLES"}
	cmdutil.WriteList(w, header, changes, func(s api.ShareChange) []string {
		samples := ""
		if hasQuotas {
			samples = cmdutil.Digits(s.Quota)
		}

		return []string{
			s.Name,
			humanize.Percent(s.From),
			humanize.Percent(s.To),
			percentagePoints(s.To - s.From),
			samples,
		}
	}, "SAMPLES")
}

// minShareChange is the smallest difference between two shares that is shown. Less would print as 0.00 points.
const minShareChange = 5e-5

// percentagePoints is a difference of two shares in percentage points.
func percentagePoints(x float64) string {
	if math.Abs(x) < minShareChange {
		return ""
	}
	return fmt.Sprintf("%.2f", 100*x)
}
