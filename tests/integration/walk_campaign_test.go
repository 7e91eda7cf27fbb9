package integration

import (
	"fmt"
	"strings"

	"hone/api"
	"hone/examples/shapes"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// The campaign c boosts light=low in its first round, and waits for the sign-off of that slice. Its component 0 is the
// base. The campaign short has a stop condition.
const (
	walkPolicy   = "{name: signed, minimum_rows: 200, sign_off: {samples: 2, accepted: 1}}"
	walkCampaign = "{name: c, space: shapes, policy: signed, generator: shapes, seed: 7, samples: 120, rounds: 3, " +
		"evaluation: {target: 10}, learn_from: [{model_line: net}]}"
	shortCampaign = "{name: short, space: shapes, policy: flat, generator: shapes, seed: 8, samples: 30, rounds: 3, " +
		"learn_from: [{model_line: quick}], until: [{failure: {at_most: 0.5}}]}"
)

var campaignEvents = []walkEvent{
	{
		name: "a published round",
		happen: func(w *walk) {
			w.worker("w1", 2)
			w.start("w1")
			w.workers = append(w.workers, "w1")
			w.put(shapes.SpaceDocument, []string{walkPolicy, "{name: flat, strategy: target}"}, nil)
			w.evaluate("net@0")
			w.put(shapes.SpaceDocument, nil, []string{walkCampaign})
			w.awaitDataset("c", 1)
			w.evaluate("net@c.1")
			w.watchSample("r1-t0-i0-a0")
		},
		shows: map[string][]string{
			"/campaigns/c#samples":                      {"40 of 120", "10 of 30 for evaluation"},
			"/campaigns/c/samples/r1-t0-i0-a0#datasets": {"c@1"},
			"/campaigns/c/samples/r1-t0-i0-a0#models":   {"net@c.1"},
			"/campaigns/c/decisions#overrides":          {"No pins or bans"},
			"/campaigns/c/decisions#proposal":           {"See how each round was decided."},
		},
	},
	{
		name: "a rejection",
		happen: func(w *walk) {
			output[api.VerdictsRecorded](w, "review", "c", "r1-t0-i0-a0",
				"--verdict", "wrong_label", "--author", "ann", "--reason", "it is a ring")
			w.watchSample("r1-t0-i0-a1")
		},
		shows: map[string][]string{
			"/campaigns/c/samples/r1-t0-i0-a0#lineage":  {"Wrong label by ann: it is a ring", "Datasets c@1", "net@c.1"},
			"/campaigns/c/samples/r1-t0-i0-a1#datasets": {"!c@1"},
		},
	},
	{
		name: "a withdrawal",
		happen: func(w *walk) {
			digest := w.watchSample("r1-t0-i1-a0").Digest.String()
			output[api.Withdrawn](w, "sample", "withdraw", digest, "--author", "bob", "--reason", "it is mirrored")
			w.watchSample("r1-t0-i1-a1")
		},
		shows: map[string][]string{
			"/campaigns/c/samples/r1-t0-i1-a0#contents": {"withdrawn"},
			"/campaigns/c/samples/r1-t0-i1-a0#lineage":  {"By bob: it is mirrored", "Datasets c@1", "net@c.1"},
		},
	},
	{
		name: "a failed sign-off",
		happen: func(w *walk) {
			for _, item := range output[api.ReviewQueue](w, "review", "list", "c", "--queue", "slice").Items {
				output[api.VerdictsRecorded](w, "review", "c", item.Sample, "--verdict", "reject", "--reason", "too dark")
			}
			w.awaitDataset("c", 2)
		},
		shows: map[string][]string{
			"/campaigns/c/decisions#overrides": {"light=low", "failed sign-off: 0 of 2", "banned"},
		},
	},
	{
		name: "a stop condition",
		happen: func(w *walk) {
			w.put(shapes.SpaceDocument, nil, []string{shortCampaign})
			w.awaitDataset("short", 1)
			w.evaluate("quick@1")
			w.awaitCampaign("short", "the stop", func(c api.Campaign) bool { return c.Ended() })
		},
		shows: map[string][]string{
			"/campaigns/short": {"Stopped after round 1 of the 3 requested: until[0]", "!Round 1 of 1", "!every requested"},
			"/#campaign-short": {"round 1 of 3", "stopped early: until[0]"},
		},
	},
	{
		name: "a closed campaign",
		happen: func(w *walk) {
			output[api.Campaign](w, "campaign", "close", "c", "--author", "carl", "--reason", "the part is discontinued")
			w.awaitCampaign("c", "the end", func(c api.Campaign) bool { return c.Ended() })
			w.watchSample("r1-t0-i2-a0")
		},
		shows: map[string][]string{
			"/campaigns/c#limit":                     {"Closed by carl: the part is discontinued."},
			"/campaigns/c/samples/r1-t0-i2-a0":       {"Nothing replaces it, because campaign c is closed."},
			"/campaigns/c/review?sample=r1-t0-i2-a0": {"Nothing replaces it, because campaign c is closed."},
		},
	},
	{
		name: "a rejection in the closed campaign",
		happen: func(w *walk) {
			recorded := output[api.VerdictsRecorded](w, "review", "c", "r1-t0-i2-a0", "--verdict", "reject", "--reason", "blank")
			if recorded.NotReplaced != "campaign c is closed" {
				w.t.Errorf("the command promises a replacement: %+v", recorded)
			}
		},
		shows: map[string][]string{"/campaigns/c/samples/r1-t0-i2-a0#datasets": {"c@1", "c@2"}},
	},
}

var campaignAgreements = []walkAgreement{
	{"the campaigns' pages and hone campaign show", func(w *walk) {
		for _, listed := range output[api.Status](w, "status").Campaigns {
			w.compareCampaign(output[api.Campaign](w, "campaign", "show", listed.Name))
		}
	}},
	{"the samples' pages and hone review show", func(w *walk) {
		for _, s := range w.samples {
			item := output[[]api.ReviewItem](w, "review", "show", "c", s.Sample)[0]
			w.showsIf(item.Withdrawn, s.path()+"#contents", "This sample was withdrawn")
			for _, path := range []string{s.path(), "/campaigns/c/review?sample=" + s.Sample} {
				w.showsIf(!item.Withdrawn && item.NotReplaced == "", path, "generates a replacement")
				w.showsIf(item.NotReplaced != "", path, "Nothing replaces it, because "+item.NotReplaced)
			}
		}
	}},
	{"the samples' lineage and hone sample why", func(w *walk) {
		for _, s := range w.samples {
			made := output[api.Why](w, "sample", "why", s.Digest.String()).Made[0]
			w.shows(s.path()+"#datasets", made.Datasets...)
			w.showsIf(len(made.Datasets) == 0, s.path()+"#datasets", "None")
			w.shows(s.path()+"#models", made.NamedAfter...)
			w.showsIf(made.Withdrawal != nil, s.path()+"#lineage", "Withdrawn at")
			if made.Withdrawal != nil {
				w.shows(s.path()+"#withdrawal", made.Withdrawal.Author, made.Withdrawal.Reason)
			}
		}
	}},
}

func (w *walk) compareCampaign(c api.Campaign) {
	path := "/campaigns/" + c.Name
	state := strings.ReplaceAll(humanize.CampaignState(c.State, c.Halt), "_", " ")
	w.shows("/#campaign-"+c.Name, state)
	w.shows(path+"#head", state, fmt.Sprint("Round ", c.Round))
	w.shows(path+"#samples", humanize.Thousands(c.Committed)+" of "+humanize.Thousands(c.Requested))

	w.showsIf(c.State == api.CampaignDone && c.Stopped == nil && c.Ended(), path+"#limit", "every requested sample")
	if c.Stopped != nil {
		w.shows(path+"#limit", c.Stopped.Reason)
	}
	if c.State == api.CampaignClosed {
		w.shows(path+"#limit", "Closed by "+c.Steered.Author, c.Steered.Reason)
	}

	if c.Policy != "" {
		w.showsIf(len(c.SignOffBans) == 0, path+"/decisions#overrides", "No pins or bans")
	}
	for _, ban := range c.SignOffBans {
		w.shows(path+"/decisions#overrides", append(api.Where(ban.Slice), ban.Reason)...)
	}
}

// walkSample is a sample of the campaign c.
type walkSample struct{ api.ReviewItem }

func (s walkSample) path() string { return "/campaigns/c/samples/" + s.Sample }

// watchSample waits until a sample of the campaign c is committed, and has its pages checked from then on.
func (w *walk) watchSample(key string) (s walkSample) {
	w.await("the sample "+key, func() (err error) {
		s.ReviewItem, err = w.client.ReviewItem(w.ctx, "c", key)
		return err
	})
	w.samples = append(w.samples, s)
	return s
}

// evaluate posts and seals the results of a model that fails in low light, and only there.
func (w *walk) evaluate(model string) {
	const rows = 400
	lines := lists.Tabulate(rows, func(i int) string {
		light := []string{"low", "dusk", "overcast", "day", "glare"}[i%5]
		return fmt.Sprintf(`{"example": "e%d", "light": %q, "correct": %t}`, i, light, light != "low")
	})
	options := api.OutcomesOptions{Space: "shapes", Model: model}
	if _, err := w.client.PostOutcomes(w.ctx, options, strings.NewReader(strings.Join(lines, "\n"))); err != nil {
		w.t.Fatal(err)
	}
	output[any](w, "model", "seal", model, "--rows", fmt.Sprint(rows))
}
