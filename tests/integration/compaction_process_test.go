//go:build linux

package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

// C20, C21: while a cluster works its parts are merged, and what they were merged from is
// deleted. Every node's DuckDB says the same, and all that was acknowledged, also that of
// a node that was down meanwhile, for which most of what it had not read is gone.
func TestViewsAfterCompaction(t *testing.T) {
	long.Large(t)

	t.Parallel()
	r := newRack(t, patient(t))
	var samples, outcomes, scores atomic.Int64 // how often they were merged
	r.told = func(_, line string) {
		switch {
		case !strings.Contains(line, "parts compacted"):
		case strings.Contains(line, "kind=samples"):
			samples.Add(1)
		case strings.Contains(line, "kind=outcomes"):
			outcomes.Add(1)
		case strings.Contains(line, "kind=scores"):
			scores.Add(1)
		}
	}

	rounds := 0
	work := func() { // makes a part each of samples, outcomes and scores
		t.Helper()
		rounds++
		name := fmt.Sprintf("c%d", rounds)
		_, err1 := r.client.CreateCampaign(r.ctx, []byte("name: "+name+"\nspace: shapes\npolicy: flat\ngenerator: shapes\nsamples: 5\nrounds: 1\n"))
		_, err2 := r.client.Round(r.ctx, name, 1, time.Minute)
		_, err3 := r.client.PostOutcomes(r.ctx, api.OutcomesOptions{Space: "shapes", Model: "net@1"},
			strings.NewReader(`{"example":"`+name+`","scenario":{"light":"low"},"correct":true,"origin":"real"}`))
		if err := errors.Join(err1, err2, err3); err != nil {
			t.Fatal(err)
		}

		var body strings.Builder
		for row, err := range r.client.Manifest(r.ctx, name, 1) {
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(&body, "{\"sample\":%q,\"score\":%d}\n", row.Digest, rounds)
		}

		if _, err := r.client.PostScores(r.ctx, api.OutcomesOptions{Space: "shapes", Model: "net@1"}, strings.NewReader(body.String())); err != nil {
			t.Fatal(err)
		}
	}

	r.found()
	r.put(shapes.SpaceDocument, []string{"name: flat\nstrategy: uniform\n"}, nil)
	leader, _ := r.leader()
	r.worker("w", leader.name, 1)
	r.start("w")
	work()
	r.views() // every node has read that
	away := r.nodes[slices.IndexFunc(r.nodes, func(n *node) bool { return n != leader })]
	r.kill(away.name)
	r.await("parts to be merged", func() error {
		work()
		got := samples.Load()
		return await.That(got > 0 && outcomes.Load() > 0 && scores.Load() > 0, got)
	})
	collected, err := r.client.CollectLake(r.ctx, api.Collect{})
	if err != nil {
		t.Fatal(err)
	}

	for _, k := range collected.Kinds {
		if k.Kind == "parts" && k.Objects < 32 { // 16 of each
			t.Errorf("%d parts were deleted", k.Objects)
		}
	}

	r.start(away.name)
	work()
	of := r.views()
	if sum, err := r.client.SQL(r.ctx, "SELECT sum(score)::INT FROM shapes.scores", 0); err != nil || fmt.Sprint(sum.Rows) != fmt.Sprintf("[[%d]]", 5*rounds*(rounds+1)/2) {
		t.Errorf("the scores of %d rounds add up to %v, %v", rounds, sum.Rows, err)
	}

	for _, n := range r.nodes {
		got := of[n.name]
		if len(got.samples) != rounds || !slices.Equal(got.samples, of[leader.name].samples) || !slices.Equal(got.outcomes, []string{joined("net", 1, rounds)}) {
			t.Errorf("%s says %v, and the leader %v, after %d rounds", n.name, got, of[leader.name], rounds)
		}
	}
}
