package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/examples/shapes"
	"hone/gpuworker"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// An experiment's arms have the same budget and the same evaluation, train on what
// is their own, and are compared by how their models do.
func TestExperiment(t *testing.T) {
	long.Large(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.worker("w", 2)
	c.start("server", "w")
	c.put(shapes.SpaceDocument, []string{"name: flat\nstrategy: uniform\n"}, nil)
	dir := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	base := write("base.yaml", "name: trial\nspace: shapes\npolicy: flat\ngenerator: shapes\nsamples: 200\nrounds: 2\n"+
		"evaluation: {target: 40}\nlearn_from: [{model_line: net, eval_set: trial.eval}]\n")
	bold := write("bold.yaml", "name: bold\nshares: {boosted: 0.4}\n")

	for name, x := range map[string]struct {
		args []string
		code int
	}{
		"no arm":              {[]string{base}, cmdutil.ExitUsage},
		"an arm called eval":  {[]string{base, "--arm", "eval=flat"}, cmdutil.ExitUsage},
		"two controls":        {[]string{base, "--arm", "control=flat"}, cmdutil.ExitUsage},
		"a policy not put":    {[]string{base, "--arm", "a=none"}, cmdutil.ExitNotFound},
		"a document, refused": {[]string{bold, "--arm", "a=flat"}, cmdutil.ExitFailure},
	} {
		if code, _ := c.hone(append([]string{"experiment", "create"}, x.args...)...); code != x.code {
			t.Errorf("%s: exit code %d, want %d", name, code, x.code)
		}
	}
	if code, _ := c.hone("experiment", "show", "trial"); code != cmdutil.ExitNotFound {
		t.Errorf("an experiment that there is not: exit code %d", code)
	}

	for try := range 2 {
		code, text := c.hone("experiment", "create", base, "--arm", "bold="+bold, "--output", "json")
		var made []api.Put
		if err := json.Unmarshal([]byte(text), &made); code != cmdutil.ExitOK || err != nil || len(made) != 2 || made[0].Name != "trial.control" || made[1].Name != "trial.bold" || made[0].Created != (try == 0) {
			t.Fatalf("try %d: exit code %d, %v: %s", try, code, err, text)
		}
	}
	scenarios := map[string]bool{}
	for i, arm := range []string{"control", "bold"} {
		r, err := c.client.Round(c.ctx, "trial."+arm, 1, time.Minute)
		if err != nil || r.Dataset != "trial."+arm+"@1" {
			t.Fatalf("%+v, %v", r, err)
		}

		for row, err := range c.client.Manifest(c.ctx, "trial."+arm+".eval", 1) {
			if err != nil {
				t.Fatal(err)
			}
			scenarios[row.Digest.String()] = true
			body := fmt.Sprintf(`{"sample":%q,"correct":%v}`+"\n", row.Digest, row.Index%10 >= uint64(4-3*i))
			if _, err := c.client.PostOutcomes(c.ctx, api.OutcomesOptions{Space: "shapes", Model: "net." + arm + "@1", EvalSet: "trial." + arm + ".eval@1"}, strings.NewReader(body)); err != nil {
				t.Fatal(err)
			}
		}

		if _, err := c.client.SealModel(c.ctx, "net."+arm, "1", 40); err != nil {
			t.Fatal(err)
		}
	}
	// Both arms are evaluated on the same 40 images.
	if len(scenarios) != 40 {
		t.Errorf("the arms are evaluated on %d pictures", len(scenarios))
	}
	code, text := c.hone("experiment", "show", "trial", "--output", "json")
	var e api.Experiment
	if err := json.Unmarshal([]byte(text), &e); code != cmdutil.ExitOK || err != nil || len(e.Arms) != 2 {
		t.Fatalf("exit code %d, %v: %s", code, err, text)
	}
	control, other := e.Arms[0], e.Arms[1]
	if control.Arm != "control" || other.Policy != "bold@1" || control.Requested != 200 || other.Requested != 200 || len(other.Models) != 1 {
		t.Fatalf("%s", text)
	}
	if m := control.Models[0]; m.Rows != 40 || m.Fails.Expected != .4 || m.Fails.Lower > .27 || m.Fails.Upper < .54 || m.Difference != nil {
		t.Errorf("the control: %+v of %+v", m, m.Fails)
	}
	if m := other.Models[0]; m.Model != "net.bold@1" || m.Difference == nil || m.Difference.Upper >= 0 || m.Fails.Expected != .1 {
		t.Errorf("the other: %+v, %+v", m, m.Difference)
	}
	if code, text := c.hone("experiment", "show", "trial"); code != cmdutil.ExitOK || !strings.Contains(text, "+30.0 points") {
		t.Errorf("exit code %d:\n%s", code, text)
	}
	c.check()
}

// noisyRenderer takes a second for a draft and ten for a final sample. It never makes the same bytes twice.
type noisyRenderer struct{}

func (noisyRenderer) Describe() loop.Generator { return loop.Generator{Name: "noisy", Version: "1"} }
func (noisyRenderer) Settings() loop.Choices   { return loop.Choices{"fidelity": {"draft", "final"}} }

func (noisyRenderer) Make(_ context.Context, w gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	w.Took(map[string]time.Duration{"draft": time.Second, "final": 10 * time.Second}[w.Settings["fidelity"]] * time.Duration(len(w.Samples)))
	for _, s := range w.Samples {
		if err := emit(s.Name.Index, []loop.Member{{Ext: "txt", Bytes: fmt.Append(nil, w.Unit.Campaign, s.Name.Key())}}); err != nil {
			return err
		}
	}
	return nil
}

// Arms that vary a setting or hold a factor differ only in their training samples. Every record of a sample names the
// settings that the generator got, and the cost report and the experiment agree on what they cost.
func TestExperimentOnFidelity(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.put([]byte("name: lab\nfactors:\n  - {name: light, kind: categorical, levels: {low: 0.25, high: 0.75}}\n"), []string{"name: flat\nstrategy: target\n"}, nil)
	c.runWorker(noisyRenderer{})

	base := filepath.Join(t.TempDir(), "base.yaml")
	if err := os.WriteFile(base, []byte(`{name: x, space: lab, policy: flat, generator: noisy, samples: 40, quota_by: light, evaluation: {target: 40},
  learn_from: [{model_line: net}], price: {gpu_hour: 3600, currency: EUR},
  settings: {fidelity: draft}, settings_for: [{split: evaluation, slice: {light: low}, settings: {fidelity: final}}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for flags, code := range map[string]int{"--set fidelity=final": cmdutil.ExitUsage, "--hold a:light=low --where a:light=low": cmdutil.ExitUsage,
		"--hold a:light=dim": cmdutil.ExitFailure, "--set a:fidelity=best": cmdutil.ExitFailure} {
		c.expect("experiment create "+base+" "+flags, code)
	}
	if all, _ := c.client.Campaigns(c.ctx); len(all) > 0 {
		t.Fatalf("refused experiments have left %+v", all)
	}
	c.expect("experiment create "+base+" --set dark:fidelity=final --where dark:light=low --hold bright:light=high", cmdutil.ExitOK)

	for i, arm := range []string{"control", "dark", "bright"} {
		if _, err := c.client.Round(c.ctx, "x."+arm, 1, time.Minute); err != nil {
			t.Fatal(err)
		}

		var outcomes strings.Builder
		for set, finalIfLow := range map[string]bool{"x." + arm: arm == "dark", "x." + arm + ".eval": true} {
			_, rows, err := c.client.Rows(c.ctx, set, 1, 0)
			if err != nil {
				t.Fatal(err)
			}

			for row, err := range rows {
				low := row.Scenario["light"] == "low"
				if want := map[bool]string{false: "fidelity=draft", true: "fidelity=final"}[low && finalIfLow]; err != nil || row.Settings != want || low && set == "x.bright" {
					t.Fatalf("%s: %+v, %v", set, row, err)
				}
				if row.Split != "train" {
					fmt.Fprintf(&outcomes, `{"sample":%q,"correct":%v}`+"\n", row.Digest, row.Index%10 >= uint64(4-i))
				}
			}
		}

		if _, err := c.client.PostOutcomes(c.ctx, api.OutcomesOptions{Space: "lab", Model: "net." + arm + "@1", EvalSet: "x." + arm + ".eval@1"}, strings.NewReader(outcomes.String())); err != nil {
			t.Fatal(err)
		}
		if _, err := c.client.SealModel(c.ctx, "net."+arm, "1", 40); err != nil {
			t.Fatal(err)
		}
	}
	// 30 samples at 1 EUR and 10 at 10 EUR cost 130 EUR.
	c.expect("experiment show x", cmdutil.ExitOK, "40.00 EUR 170.00 EUR", "130.00 EUR 260.00 EUR", "dark: fidelity=final for train where light=low", "bright: holds light=high",
		"net.dark@1 x.dark.eval 40 70.0%", "+10.0 points", "Paired by example")
	c.expect("budget report --by campaign,cause", cmdutil.ExitOK, "x.dark training 130.000 130.000000 EUR", "x.bright evaluation 130.000 130.000000 EUR", "600.000 600.000000 EUR")
	c.expect("dataset show x.dark@1", cmdutil.ExitOK, "fidelity=final")
	table, err := c.client.SQL(c.ctx, `SELECT campaign, split, count(*) FROM lab.lineage WHERE settings['fidelity'] = 'final' GROUP BY ALL ORDER BY ALL`, 0)
	if got, want := fmt.Sprint(table.Rows), "[[x.bright evaluation 10] [x.control evaluation 10] [x.dark evaluation 10] [x.dark train 10]]"; err != nil || got != want {
		t.Errorf("final samples in the lineage: %s, %v; want %s", got, err, want)
	}
	c.expect("round replay x.bright", cmdutil.ExitOK)

	// C36: deleting a campaign refunds nothing.
	c.expect("campaign delete x.bright --reason trial --yes", cmdutil.ExitOK)
	c.expect("budget report --period all --by campaign --output json", cmdutil.ExitOK, `"deleted":true`)
	c.expect("budget report --period all --by campaign,cause", cmdutil.ExitOK, "x.bright deleted 170.000 170.000000 EUR", "600.000 600.000000 EUR")
	c.check()
}

// oneSecondUnits takes a second for a unit of any size.
type oneSecondUnits struct{ noisyRenderer }

func (g oneSecondUnits) Make(ctx context.Context, w gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	defer w.Took(time.Second)
	return g.noisyRenderer.Make(ctx, w, emit)
}

// A sample is charged a fraction of its unit's time, here a third of a second.
func TestRoundingIsNotReportedAsLostTimeC36(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	c := newCrew(t, patient(t))
	c.start("server")
	c.runWorker(oneSecondUnits{})
	c.put([]byte("{name: lab, factors: [{name: light, levels: [low, high]}]}"), nil,
		[]string{"{name: c, space: lab, generator: noisy, unit_size: 3, make: [{where: {light: low}, count: 3}]}"})
	c.awaitCampaign("c", "the campaign's end", func(now api.Campaign) bool { return now.Ended() })

	_, report := c.hone("budget", "report", "--by", "cause")
	if !strings.Contains(report, api.CauseTraining) || strings.Contains(report, api.CauseLost) {
		t.Errorf("want only the time of training samples:\n%s", report)
	}
}

// runWorker runs a worker with one generator in this process, until the test ends.
func (c *crew) runWorker(generator gpuworker.Generator) {
	c.t.Helper()
	agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{
		Server: c.server, Name: "w", Slots: 1, Dir: c.t.TempDir(), Generators: []gpuworker.Generator{generator},
	})
	noError(c.t, err)

	done := make(chan error)
	go func() { done <- agent.Run(c.ctx) }()
	c.t.Cleanup(func() { <-done })
	c.await("the worker", func() error {
		status, err := c.client.Status(c.ctx)
		return await.That(len(status.Workers) == 1, status, err)
	})
}
