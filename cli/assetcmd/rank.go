package assetcmd

import (
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/usage"
	"hone/loop/statistics"
)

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

// effectsQuery averages a value over the samples of each asset. Its arguments are the schema, the campaigns that made
// the samples, and one of the queries below, which selects sample, value and expected, with one row per sample.
const effectsQuery = `SELECT factor, name, count(*) AS samples, avg(value) AS mean, avg(expected) AS expected
FROM (SELECT DISTINCT sample, factor, name FROM %[1]s.sample_assets WHERE campaign IN (%[2]s)) JOIN (%[3]s) USING (sample) GROUP BY ALL ORDER BY factor, name`

// The arguments of these queries are the schema, the campaign and, for scoresQuery, the column of scores. The value of
// failuresQuery is 1 for a failure and 0 otherwise. That of scoresQuery is the score's percentile among the scores of
// the same model version, in which ties share their middle rank.
//
// Each sample counts once, with the newest model that evaluated or scored it: repeated results are not independent.
const (
	failuresQuery = `SELECT sample, failed::INTEGER AS value, avg(failed::INTEGER) OVER (PARTITION BY model_line, model_version) AS expected
	FROM %s.judged WHERE campaign = %s AND entry = 0 AND failed IS NOT NULL AND sample IS NOT NULL
	QUALIFY row_number() OVER (PARTITION BY sample ORDER BY age, _sequence DESC, _row DESC) = 1`
	scoresQuery = `SELECT sample, (rank() OVER ordered - 1 + cume_dist() OVER ordered * count(*) OVER version) / (2 * count(*) OVER version) AS value, 0.5::DOUBLE AS expected
	FROM (SELECT * FROM %[1]s.scores WHERE model_line IN (SELECT model_line FROM main.learned_from WHERE campaign = %[2]s)
		AND sample IN (SELECT digest FROM %[1]s.samples WHERE campaign = %[2]s)
		QUALIFY row_number() OVER (PARTITION BY sample ORDER BY _sequence DESC, _row DESC) = 1)
	WINDOW version AS (PARTITION BY model_line, model_version), ordered AS (PARTITION BY model_line, model_version ORDER BY %[3]s)`
)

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
		Action: cmdutil.OnCampaign(func(c *cli.Context, campaign string) error {
			ranking, err := rank(c, cmdutil.NewClient(c), campaign)
			if err != nil {
				return err
			}
			return cmdutil.Show(c, ranking, func(w io.Writer) {
				ranking.write(w, int(min(c.Uint("top"), math.MaxInt32)))
			})
		}),
	}
}

func rank(c *cli.Context, client *api.Client, name string) (*Ranking, error) {
	campaign, err := client.Campaign(c.Context, name)
	if err != nil {
		return nil, err
	}

	status, err := client.Status(c.Context)
	if err != nil {
		return nil, err
	}
	spaceName, version, err := usage.ParseVersioned(campaign.Space)
	if err != nil {
		return nil, err
	}

	space, err := cmdutil.FetchSpace(c, client, spaceName, version)
	if err != nil {
		return nil, err
	}
	if !space.DrawsAssets() {
		return nil, usage.Errorf("the space of campaign %s draws no assets", name)
	}

	schema, err := api.Schema(c.Context, client.SQL, spaceName, status.Sequence)
	if err != nil {
		return nil, err
	}

	schema = api.SQLName(schema)
	campaignSQL := api.SQLText(name)
	score := "score"
	if space.HasColumn(score) {
		score += "_2"
	}

	effects := func(campaigns, values string) (all []Effect, err error) {
		for e, err := range api.QueryRows[Effect](c.Context, client,
			fmt.Sprintf(effectsQuery, schema, campaigns, values), status.Sequence) {
			if err != nil {
				return nil, err
			}
			all = append(all, e)
		}
		return all, nil
	}
	evaluated, err := effects("SELECT made FROM main.campaign_models WHERE campaign = "+campaignSQL,
		fmt.Sprintf(failuresQuery, schema, campaignSQL))
	if err != nil {
		return nil, err
	}

	scored, err := effects(campaignSQL, fmt.Sprintf(scoresQuery, schema, campaignSQL, score))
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

// failureTail is the probability of at least as many failures. If the model versions differ in their rates, it is an
// upper bound in the tail (Hoeffding 1956).
func failureTail(e *Effect) float64 {
	if e.Mean <= e.Expected {
		return 1
	}
	return statistics.BinomialTail(math.Round(e.Mean*float64(e.Samples)), float64(e.Samples), e.Expected)
}

// scoreTail is the probability of at least that mean of uniform percentiles, by the normal approximation, which
// overestimates it far in the tail.
func scoreTail(e *Effect) float64 {
	// A uniform percentile has the variance 1/12, so the mean of n of them has the standard error 1/sqrt(12n).
	return math.Erfc((e.Mean-e.Expected)*math.Sqrt(12*float64(e.Samples))/math.Sqrt2) / 2
}

// significant returns the discoveries among effects, by the procedure of Benjamini and Hochberg.
func significant(effects []Effect, tail func(*Effect) float64) []Effect {
	// Q first holds the p-value. The second loop adjusts it for the number of tests.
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
