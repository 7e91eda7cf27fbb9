package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/loop"
	"hone/tests/long"
)

// queued lists pending samples of one of campaign d's queues through the CLI.
func (s signals) queued(queue string) (items []api.ReviewItem, names []string) {
	s.t.Helper()
	var q api.ReviewQueue
	if code, out := s.hone("review", "d", "--queue", queue, "--limit", "1000", "--output", "json"); code != 0 || json.Unmarshal([]byte(out), &q) != nil {
		s.t.Fatalf("exit code %d: %s", code, out)
	}
	for _, item := range q.Items {
		names = append(names, item.Sample)
	}
	return q.Items, names
}

// C32: reviewers calibrate a gate that has no reference, appeal its rejections, disagree, and withdraw samples.
func TestReviewC32(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, "", "samples: 1, rounds: 1")
	// With a budget of 5%, the one check needs 19 scores in each stratum. The gate is calibrated before the replacements.
	document := `{name: d, space: shapes, generator: shapes, seed: 3, max_attempts: 20, unit_size: 10, false_rejections: 0.05,
make: [{where: {light: low}, count: 100}, {where: {light: day}, count: 100}], gates: [format, {artifacts: {checks: [noise], by: [light]}}]}`
	if code, _, stderr := hone(t, document, "campaign", "create", "-", "--server", s.server); code != 0 {
		t.Fatal(stderr)
	}
	done := func() {
		s.awaitCampaign("d", "campaign d", func(now api.Campaign) bool { return now.State == api.CampaignDone })
	}
	done()

	items, unjudged := s.queued("uncalibrated")
	_, boosted := s.queued("slice")
	if len(unjudged) != 2*19 || len(boosted) != 2*16 || !slices.Contains(items[0].Why, "artifacts had no threshold for light=low") {
		t.Fatalf("queued: %v and %v; the first is %+v", unjudged, boosted, items[0])
	}
	s.expect("status", 0, "Campaign d has samples that its gates could not decide (samples to review: 38). → hone review d")
	var paged []string
	for f := (api.ReviewFilter{Queue: "uncalibrated", Limit: 7}); len(paged) == 0 || f.After != ""; {
		page, err := s.client.ReviewQueue(s.ctx, "d", f)
		if f.After = page.Next; err != nil {
			t.Fatal(err)
		}
		for _, item := range page.Items {
			paged = append(paged, item.Sample)
		}
	}
	if !slices.Equal(paged, unjudged) {
		t.Errorf("pages of 7 list %v, not %v", paged, unjudged)
	}

	// A sample that the reviewer chose does not calibrate; the queued ones do.
	const chosen = "r1-t0-i90-a0"
	s.expect("review d "+chosen+" --verdict accept --author ann", 0, "Recorded accept for 1 sample")
	s.expect("review d --verdict accept --author ann "+strings.Join(unjudged, " "), 0, "Recorded accept for 38 samples")
	s.expect("review d --verdict accept --author bob "+unjudged[0], 0, "1 already had that judgement")
	s.holds("count(*) FILTER (calibrates) = 38 AND count(*) = 39 AND max(author) = 'ann' FROM reviews")
	if status := s.look("d").GateStatus[0]; status.Calibrated != 2 {
		t.Errorf("after the review: %+v", status)
	}

	// A disagreement records nothing, not even for the other sample.
	_, err := s.client.RecordVerdicts(s.ctx, "d", api.Verdicts{Samples: []string{"r1-t0-i91-a0", chosen}, Verdict: loop.ReviewReject, Author: "bob", Reason: "blurred"})
	if !errors.Is(err, loop.ErrConflict) || !strings.Contains(err.Error(), chosen+" already has the judgement accept by ann") {
		t.Errorf("a disagreement: %v", err)
	}
	digest := s.query("SELECT digest FROM reviews WHERE sample = '%s'", chosen)
	s.expect("review d "+chosen+" --verdict wrong_label --author bob --reason mirrored --overrule", 0, "1 withdrawn", "d@1")
	s.expect("review d "+chosen+" --verdict accept --author ann --overrule", 4)
	s.expect("sample why "+digest, 0, "wrong label by bob: mirrored", "withdrawn")
	s.holds("count(*) = 0 FROM shapes.samples WHERE digest = '%s'", digest)
	s.expect("sample withdraw "+s.query(`SELECT digest FROM shapes.samples WHERE campaign = 'd' AND component = 0 AND "index" = 91`), 0)
	s.expect("review d r1-t0-i91-a0 --verdict accept", 4)
	s.expect("review d r1-t0-i900-a0 --verdict accept", 3)

	// The calibrated gate now rejects about 5% of the replacements.
	var bad []string
	for i := 20; i < 90; i++ {
		bad = append(bad, fmt.Sprintf("r1-t0-i%d-a0 r1-t1-i%[1]d-a0", i))
	}
	s.expect("review d --verdict reject --reason outdated "+strings.Join(bad, " "), 0, "140 withdrawn")
	done()
	s.expect("lake gc", 0)
	items, rejected := s.queued("rejected")
	if len(rejected) == 0 {
		t.Fatal("no rejected sample is kept")
	}
	dir := t.TempDir()
	s.expect("review d --queue rejected --save "+dir+" --sheet "+filepath.Join(dir, "sheet.png"), 0, "rejected by artifacts")
	if _, err := os.Stat(filepath.Join(dir, rejected[0]+".image.png")); err != nil {
		t.Error(err)
	}
	s.holds("count(*) = %d AND NOT bool_or(pack IN (SELECT pack FROM shapes.samples)) FROM shapes.verdicts WHERE digest IS NOT NULL", len(rejected))
	for _, err := range s.client.Samples(s.ctx, []loop.Digest{items[0].Digest}) {
		if !errors.Is(err, loop.ErrNotFound) {
			t.Errorf("a rejected sample is served to training jobs: %v", err)
		}
	}
	s.expect("review d --verdict accept --author ann "+rejected[0], 0)
	s.expect("sample why "+items[0].Digest.String(), 0, "rejected by artifacts", "accept by ann")
	s.holds("calibrates AND queues = ['rejected'] FROM reviews WHERE rejected_by = 'artifacts'")

	// C35: the kept rejected samples can be deleted.
	s.expect("campaign delete d --only-rejected --reason reviewed --yes", 0, fmt.Sprintf("samples %d,", len(rejected)))
	s.expect("lake gc", 0)
	if _, left := s.queued("rejected"); len(left) > 0 || len(filesWith(t, rejected[0], filepath.Join(s.data("server"), "lake", "packs"))) > 0 {
		t.Errorf("%q are still queued, or %s is still in the lake", left, rejected[0])
	}
}
