package web

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/bench/measure"
	"hone/bench/testbed"
	"hone/loop/arms"
)

// experimentCampaign is the document of an arm. No worker connects, because a verdict needs only outcomes.
const experimentCampaign = "{name: %s, space: bench, generator: none, samples: 2, learn_from: [{model_line: %[1]s}]}"

// measureExperiments measures the overview of a server with many experiments, each of which has figures.
func measureExperiments(ctx context.Context, cmd *cli.Command) (measures []measure.Measure, err error) {
	dir, err := os.MkdirTemp("", "hone-experiments-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)

	binary, err := testbed.Build(ctx, cmd.String("hone"), dir)
	if err != nil {
		return nil, err
	}
	server, err := testbed.StartServer(ctx, binary, filepath.Join(dir, "server"), false /* secure */)
	if err != nil {
		return nil, err
	}
	defer server.Stop()

	count := measure.OrQuick(1000, 2)
	began := time.Now()
	if err := finishExperiments(ctx, server.Client, count); err != nil {
		return nil, err
	}
	measures = append(measures, measure.Measure{
		Name:  "web/experiments/created and compared",
		Value: float64(count) / time.Since(began).Seconds(),
		Unit:  "a second",
	})

	// The baseline is a request that lists the campaigns, from which earlier releases inferred the experiments.
	for _, page := range []webPage{{"the newest", "/"}, {"all", "/?experiments=all"}} {
		var pageMillis, baselineMillis []float64
		for range cmd.Int("repeat") {
			loaded, err := timeGet(ctx, server.URL+page.path, fmt.Sprint("experiments/e", count-1))
			if err != nil {
				return measures, err
			}
			baseline, err := timeGet(ctx, server.URL+"/v1/campaigns", "e0.hone")
			if err != nil {
				return measures, err
			}
			pageMillis = append(pageMillis, loaded)
			baselineMillis = append(baselineMillis, baseline)
		}

		measures = append(measures, measure.Measure{
			Name:  "web/experiments/" + page.name,
			Value: measure.Median(pageMillis),
			Unit:  "ms",
			Note:  fmt.Sprintf("the median, and at most %.0f; the baseline is the list of campaigns", slices.Max(pageMillis)),
		}.Against(measure.Median(baselineMillis)).WithGoal(slices.Max(pageMillis) < 1000, "< 1000"))
	}
	return measures, nil
}

// finishExperiments creates experiments of one seed, and waits until the server has stored their figures.
func finishExperiments(ctx context.Context, client *api.Client, count int) error {
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for i := range count {
		group.Go(func() error { return trainExperiment(groupCtx, client, fmt.Sprint("e", i)) })
	}
	if err := group.Wait(); err != nil {
		return err
	}

	lacksFigures := func(e api.ExperimentSummary) bool { return e.Results[0].Seeds == 0 }
	for deadline := time.Now().Add(time.Hour); time.Now().Before(deadline); time.Sleep(time.Second) {
		list, err := client.Experiments(ctx, api.ListQuery{})
		if err != nil || !slices.ContainsFunc(list.Experiments, lacksFigures) {
			return err
		}
	}
	return fmt.Errorf("%d experiments were not compared within an hour", count)
}

// trainExperiment creates an experiment, and seals a model with 100 outcomes in each arm.
func trainExperiment(ctx context.Context, client *api.Client, name string) error {
	const examples = 100
	plan := api.ExperimentPlan{
		Experiment: name,
		Space:      testbed.Space,
		Arms:       []string{arms.Control, arms.Hone},
		Seeds:      1,
	}
	if err := client.PutExperiment(ctx, plan); err != nil {
		return err
	}

	for side, arm := range plan.Arms {
		campaign := arms.Campaign(name, arm, 0)
		if _, err := client.CreateCampaign(ctx, fmt.Appendf(nil, experimentCampaign, campaign)); err != nil {
			return err
		}

		var rows []byte
		for i := range examples {
			rows = fmt.Appendf(rows, `{"example":"x%d","correct":%t}`+"\n", i, i < 70+10*side)
		}
		o := api.OutcomesOptions{Space: testbed.Space, Model: campaign + "@1", EvalSet: "test", ContentType: api.NDJSON}
		if _, err := client.PostOutcomes(ctx, o, bytes.NewReader(rows)); err != nil {
			return err
		}
		if _, err := client.SealModel(ctx, campaign, "1", examples); err != nil {
			return err
		}
	}
	return nil
}

// timeGet returns the milliseconds that a request takes. The response must contain a text.
func timeGet(ctx context.Context, url, want string) (float64, error) {
	began := time.Now()
	body, err := download(ctx, url)
	if err == nil && !bytes.Contains(body, []byte(want)) {
		err = fmt.Errorf("%s: the response lacks %q", url, want)
	}
	return time.Since(began).Seconds() * 1000, err
}
