package assetcmd

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop/statistics"
)

// This file implements `hone asset rank`. For each asset, SQL compares the samples that contain the asset with all
// samples of the campaign (an Effect). Each effect gets a one-sided p-value, and the Benjamini-Hochberg procedure
// selects the significant ones. This is done twice: for the failures of evaluation samples, and for the scores of
// training samples.

// Ranking is the output of `asset rank --output json`.
type Ranking struct {
	// Evaluated and Scored count the assets with outcomes and with scores.
	Evaluated int `json:"evaluated"`
	Scored    int `json:"scored"`
	// Failing and Helpful hold the significant assets, the most significant first.
	Failing []Effect `json:"failing"`
	Helpful []Effect `json:"helpful"`
}

// Effect compares the samples of one asset with all samples of its campaign.
type Effect struct {
	Factor  string `json:"factor"`
	Name    string `json:"name"`
	Samples int64  `json:"samples"`
	// Mean is the failure rate of the samples, or the mean percentile of their scores, from 0 to 1. Expected is that
	// of all samples that the same model versions evaluated or scored.
	Mean     float64 `json:"mean"`
	Expected float64 `json:"expected"`
	// Q is the false discovery rate at which the asset is significant (Benjamini-Hochberg).
	Q float64 `json:"q"`
}

// falseDiscoveryRate is the false discovery rate of each list.
const falseDiscoveryRate = 0.05

func rankCommand() *cli.Command {
	return &cli.Command{
		Name:      "rank",
		Usage:     "find the single assets that break a campaign's model, and those that help it",
		ArgsUsage: "[CAMPAIGN]",
		Description: `Lists the assets whose samples fail more often than the campaign's others, and those whose training
samples score higher. Every asset is tested, and about one in twenty listed assets is due to chance.

Example:
   hone asset rank picks`,
		Flags: []cli.Flag{&cli.UintFlag{Name: "top", Value: 20, Usage: "show at most `N` assets in each list"}},
		Action: cmdutil.OnCampaign(func(ctx context.Context, cmd *cli.Command, campaign string) error {
			ranking, err := rank(ctx, cmd, cmdutil.NewClient(cmd), campaign)
			if err != nil {
				return err
			}
			return cmdutil.Show(cmd, ranking, func(w io.Writer) {
				ranking.write(w, int(min(cmd.Uint("top"), math.MaxInt32)))
			})
		}),
	}
}

// rank tests every asset of the named campaign.
func rank(ctx context.Context, cmd *cli.Command, client *api.Client, name string) (*Ranking, error) {
	campaign, err := client.Campaign(ctx, name)
	if err != nil {
		return nil, err
	}
	status, err := client.Status(ctx)
	if err != nil {
		return nil, err
	}

	spaceName, version, err := usage.ParseVersioned(campaign.Space)
	if err != nil {
		return nil, err
	}
	space, err := cmdutil.FetchSpace(ctx, cmd, client, spaceName, version)
	if err != nil {
		return nil, err
	}
	if !space.DrawsAssets() {
		return nil, usage.Errorf("the space of campaign %s draws no assets", name)
	}

	schema, err := api.Schema(ctx, client.SQL, spaceName, status.Sequence)
	if err != nil {
		return nil, err
	}

	score := sqlfile.FreeName("score", space.HasColumn)

	// effects averages the values of samples by asset. Both arguments are SQL: campaigns names the campaigns that
	// generated the samples, and values is a query for each sample's value and expected value.
	effects := func(campaigns, values string) (all []Effect, err error) {
		query := queries.Text("effects", schema, campaigns, values)
		for e, err := range api.QueryRows[Effect](ctx, client, query, status.Sequence) {
			if err != nil {
				return nil, err
			}
			all = append(all, e)
		}
		return all, nil
	}

	evaluated, err := effects(queries.Text("evaluatedCampaigns", name), queries.Text("failures", schema, name))
	if err != nil {
		return nil, err
	}
	scored, err := effects(api.SQLText(name), queries.Text("scores", schema, name, score))
	if err != nil {
		return nil, err
	}
	return &Ranking{
		Evaluated: len(evaluated),
		Scored:    len(scored),
		Failing:   significant(evaluated, failureTail),
		Helpful:   significant(scored, scoreTail),
	}, nil
}

// failureTail is an asset's p-value for failures: the probability of at least as many, if its samples failed at the
// expected rate. If the model versions differ in their rates, it is an upper bound in the tail (Hoeffding 1956).
func failureTail(e *Effect) float64 {
	if e.Mean <= e.Expected {
		return 1
	}
	return statistics.BinomialTail(math.Round(e.Mean*float64(e.Samples)), float64(e.Samples), e.Expected)
}

// scoreTail is an asset's p-value for scores: the probability of at least its mean percentile, if percentiles were
// uniform. It uses the normal approximation, which overestimates the probability far in the tail.
func scoreTail(e *Effect) float64 {
	// A uniform percentile has the variance 1/12, so the mean of n of them has the standard error 1/sqrt(12n).
	z := (e.Mean - e.Expected) * math.Sqrt(12*float64(e.Samples))
	return math.Erfc(z/math.Sqrt2) / 2 // the upper tail of the standard normal distribution
}

// significant returns the discoveries among effects, by the procedure of Benjamini and Hochberg. tail gives an effect's
// p-value. The argument effects is overwritten.
func significant(effects []Effect, tail func(*Effect) float64) []Effect {
	// Q first holds the p-value. The second loop adjusts it for the number of tests: it becomes the smallest
	// p × tests / rank among this effect and the less significant ones.
	for i := range effects {
		effects[i].Q = tail(&effects[i])
	}
	lists.SortBy(effects, func(e Effect) float64 { return e.Q })
	minQ := 1.0
	for i := len(effects) - 1; i >= 0; i-- {
		minQ = min(minQ, effects[i].Q*float64(len(effects))/float64(i+1))
		effects[i].Q = minQ
	}
	return cmdutil.OrEmpty(slices.DeleteFunc(effects, func(e Effect) bool { return e.Q > falseDiscoveryRate }))
}

// write prints both lists, each with at most top assets.
func (r *Ranking) write(w io.Writer, top int) {
	for i, list := range []struct {
		effects                         []Effect
		tested                          int
		title, evidence, mean, expected string
	}{
		{r.Failing, r.Evaluated, "Assets that fail more often than the rest", "outcomes", "fails", "all fail"},
		{r.Helpful, r.Scored, "Assets that score higher than the rest", "scores", "mean percentile", "of all"},
	} {
		if i > 0 {
			fmt.Fprintln(w)
		}

		fmt.Fprintf(w, "%s: %s of %s with %s.\n",
			list.title, humanize.Thousands(len(list.effects)), humanize.Thousands(list.tested), list.evidence)
		if shown := lists.Head(list.effects, top); len(shown) > 0 {
			cmdutil.WriteList(w, []string{"factor", "asset", "samples", list.mean, list.expected, "q"},
				shown, func(e Effect) []string {
					return []string{
						e.Factor,
						e.Name,
						humanize.Thousands(e.Samples),
						humanize.Percent(e.Mean),
						humanize.Percent(e.Expected),
						fmt.Sprintf("%.2g", e.Q),
					}
				})
		}
	}
}
