package campaigncmd

import (
	"context"
	"fmt"
	"io"
	"math"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/report/describe"
)

func previewCommand() *cli.Command {
	return &cli.Command{
		Name:      "preview",
		Usage:     "preview the next round: its changes, cost and constraints",
		ArgsUsage: "[CAMPAIGN] [N]",
		Description: `Shows the proposal that awaits approval or, if the campaign needs no approval, the round that would
be decided now. Changes nothing.

Examples:
   hone round preview loop
   hone round preview loop 4 --output json`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			name, round, err := roundArguments(ctx, cmd)
			if err != nil {
				return err
			}

			if round == 0 { // no N was given: preview the next round
				campaign, err := cmdutil.NewClient(cmd).Campaign(ctx, name)
				if err != nil {
					return err
				}
				round = campaign.Round + 1
			}

			preview, err := cmdutil.NewClient(cmd).PreviewRound(ctx, name, round)
			return cmdutil.ShowResult(cmd, preview, err, writePreview)
		},
	}
}

// awaitsApproval reports whether the previewed round is itself a pending proposal, rather than a dry run.
func awaitsApproval(p *api.Preview) bool { return p.Standing == "proposed" }

// writePreview prints a round before it opens. There are three cases:
//
//	awaitsApproval  Proposal             the round shown
//	yes             the pending one      that proposal
//	no              an earlier proposal  what would be decided now
//	no              nil                  what would be decided now
func writePreview(w io.Writer, preview *api.Preview) {
	state := "no proposal is pending: this is the round that would be decided now"
	if preview.Proposal != nil {
		state = proposalState(preview.Proposal)
		if !awaitsApproval(preview) {
			state += "; below is the round that would be decided now"
		}
	}

	price := fmt.Sprintf("%s for training, %s for evaluation",
		humanize.Count(preview.Price.Training, "sample"), humanize.Thousands(preview.Price.Evaluation))
	if seconds := preview.Price.GPUSeconds; seconds != nil {
		price += fmt.Sprintf(", about %s of generator time (based on %s so far)",
			humanize.Seconds(*seconds), humanize.Count(preview.Price.Measured, "sample"))
	}
	if money := preview.Price.Money; money != nil {
		cost := api.Cost{Money: money, Currency: preview.Price.Currency}
		price += ": about " + cost.Text()
	}

	change := humanize.Optional("%s of the mixture differs from the previous round's, counting boosts, tilt and replay",
		cmdutil.Share(preview.Change))
	cmdutil.WriteFields(w,
		"round", fmt.Sprintf("%d of campaign %s", preview.Round, preview.Campaign),
		"state", state,
		"proposed", proposedBy(preview),
		"void", preview.Void, // why the proposal can no longer be opened, if so
		"digest", preview.Digest.String(),
		"price", price,
		"evidence", describeEvidence(&api.Round{Sequence: preview.Sequence, Decision: preview.Decision}),
		"origin", describe.Origin(preview.Decision),
		"change", change,
		"canary", describeCanaryQuota(preview.Decision.Canary),
	)

	if preview.Round == 1 {
		fmt.Fprint(w, "\nThe mixture:\n")
		writeMixture(w, preview.Slices)
	} else {
		fmt.Fprint(w, "\nChanges to the mixture since the previous round:\n")
		writeShares(w, preview.Slices)
	}

	writeFactors(w, preview.Factors)
	if preview.Guards != nil {
		writeGuards(w, preview.Round, preview.Guards)
	}

	writeDetails(w, preview.Decision)
	awaitsScenarios := preview.Proposal != nil && preview.Proposal.AwaitedScenarios > 0
	if awaitsApproval(preview) && !awaitsScenarios {
		fmt.Fprintf(w, "\nApprove it:    hone round approve %s %d --digest %s\n",
			preview.Campaign, preview.Round, shortDigest(preview.Digest))
	}
}

// writeMixture prints the shares of a first round.
func writeMixture(w io.Writer, shares []api.ShareChange) {
	cmdutil.WriteList(w, []string{"SLICE", "SHARE", "SAMPLES"}, shares, func(s api.ShareChange) []string {
		return cmdutil.Row(s.Name, humanize.Percent(s.To), s.Quota)
	})
}

// proposedBy says when, by whom and why the previewed round was proposed, or returns "" for a dry run.
func proposedBy(p *api.Preview) string {
	if !awaitsApproval(p) || p.Proposal == nil {
		return ""
	}
	return humanize.UTC(p.Proposal.At) + " by " + p.Proposal.Author + humanize.Optional(": %s", p.Proposal.Reason)
}

// minLevelChange is the smallest change in a level's share that is shown.
const minLevelChange = .002

// writeFactors prints the levels whose share changes, largest change first. It prints none for a first round.
func writeFactors(w io.Writer, factors []api.FactorChange) {
	type levelChange struct {
		factor string
		api.LevelChange
	}
	var changes []levelChange
	hasPrevious := false
	for _, f := range factors {
		for _, l := range f.Levels {
			hasPrevious = hasPrevious || l.From > 0
			if math.Abs(l.To-l.From) >= minLevelChange {
				changes = append(changes, levelChange{f.Factor, l})
			}
		}
	}

	if len(changes) == 0 || !hasPrevious {
		return
	}

	lists.SortByDescending(changes, func(l levelChange) float64 { return math.Abs(l.To - l.From) })
	const maxShown = 16
	fmt.Fprint(w, "\nShares by factor:\n")
	header := []string{"FACTOR", "LEVEL", "FROM", "TO", "CHANGE"}
	cmdutil.WriteList(w, header, lists.Head(changes, maxShown), func(l levelChange) []string {
		return []string{
			l.factor,
			l.Level,
			humanize.Percent(l.From),
			humanize.Percent(l.To),
			percentagePoints(l.To - l.From),
		}
	})

	if len(changes) > maxShown {
		fmt.Fprintf(w, "and %d levels that change less (--output json has all)\n", len(changes)-maxShown)
	}
}

// writeGuards prints the constraints: the limits that a round's mixture keeps whatever the evidence suggests. The trust
// region bounds the KL divergence from the previous round's mixture, so the first round has none.
//
// For example, with Base 0.5 at least half of the samples come from the whole space. With Floor 0.1, those follow a
// blend of 90% of the deployment distribution and 10% of the uniform one. Boosted limits the total share of the boosted
// slices, and Cap the share of each.
func writeGuards(w io.Writer, round int, guards *api.Guards) {
	trustRegion := fmt.Sprintf(
		"%.3g of %.3g nats used; the shares moved %s of the way that was planned for this round; tilt and replay are exempt",
		guards.KL, guards.TrustRegion, humanize.Percent(guards.Step))
	if round == 1 {
		trustRegion = "not applicable to the first round"
	}

	fmt.Fprint(w, "\nConstraints:\n")
	cmdutil.WriteFields(indentWriter{w},
		"trust region", trustRegion,
		"base", "at least "+humanize.Percent(guards.Base)+", which leans "+humanize.Percent(guards.Floor)+
			" from deployment towards uniform",
		"boosted", "at most "+humanize.Percent(guards.Boosted)+" in all, and "+humanize.Percent(guards.Cap)+" a slice",
		"evidence", "at least "+humanize.Thousands(guards.MinimumRows)+" rows, or no slice is boosted",
	)

	for _, protected := range guards.Protected {
		cmdutil.Paragraphf(w, "  ", "%s is protected by the space: at least %s%s.",
			protected.Name, humanize.Percent(protected.Share), humanize.Optional(" (%s)", protected.Reason))
	}

	for _, override := range guards.Pins {
		cmdutil.Paragraphf(w, "  ", "Pinned at %s: %s.", humanize.Percent(override.Share), override.Describe())
	}
	for _, override := range guards.Bans {
		cmdutil.Paragraphf(w, "  ", "Banned: %s.", override.Describe())
	}
}

// indentWriter prefixes each write with two spaces. Each write must be one whole line.
type indentWriter struct{ w io.Writer }

func (i indentWriter) Write(line []byte) (int, error) {
	if _, err := io.WriteString(i.w, "  "); err != nil {
		return 0, err
	}
	return i.w.Write(line)
}

// summariseProposal summarises a pending or rejected proposal in one line.
func summariseProposal(p *api.Proposal) string {
	if p == nil || (p.State != api.ProposalWaiting && p.State != api.ProposalRejected) {
		return ""
	}
	return fmt.Sprintf("round %d, %s (hone round preview %s %d)", p.Round, proposalState(p), p.Campaign, p.Round)
}
