package gate

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Samples that reviewers accepted help to set a calibrated gate's thresholds (calibration.go). But the scores of two
// versions of a gate are not comparable. So when a gate loads, it scores again the reviewed samples that another
// version scored (C30). The new scores are not stored: each process derives them from the samples' bytes.
//
// A sample records the gates that scored it as a list of labels, such as "format@2,artifacts@2+9f86d081". A label is
// NAME@VERSION, followed by the ID of the gate's setup (its parameters), if it has one.

// reviewedSource is an extension of [References] that reads reviewed samples.
type reviewedSource interface {
	// reviewedSamples yields the wanted samples of a campaign, except those that were withdrawn or erased.
	reviewedSamples(ctx context.Context, campaign string, space *loop.Space, wanted []loop.Digest) iter.Seq2[*Sample, error]
}

// scoreOrigin says how the stored scores of a reviewed sample relate to a gate.
type scoreOrigin int

const (
	// unrelatedScores are from another gate or setup.
	unrelatedScores scoreOrigin = iota
	// currentScores are from this version and setup.
	currentScores
	// outdatedScores are from the same setup of another version.
	outdatedScores
)

// setupSuffix matches the ID that ends the label of a gate with parameters.
var setupSuffix = regexp.MustCompile(`\+[0-9a-f]{8}$`)

// originOf classifies a sample's scores by its list of labels, as in loop.SampleRow.Gates. Scores without any label are
// taken to be current.
func (c *configuredGate) originOf(gates string) scoreOrigin {
	current := c.label()
	labels := strings.Split(gates, ",")
	if gates == "" || slices.Contains(labels, current) {
		return currentScores
	}

	// Look for the same gate and setup with another version. If the gate has no setup, what looks like a setup ID is
	// part of its version, and need not match: "blur@2+0a1b2c3d" may be version "2+0a1b2c3d" without parameters, and
	// then "blur@1" is an earlier version of it.
	suffix := setupSuffix.FindString(current)
	versionEndsLikeID := suffix != "" && c.setup.ID() == ""
	for _, label := range labels {
		otherSuffix := setupSuffix.FindString(label)
		name := humanize.Unversioned(strings.TrimSuffix(label, otherSuffix))
		if name == c.gate.Name() && (otherSuffix == suffix || versionEndsLikeID) {
			return outdatedScores
		}
	}
	return unrelatedScores
}

// reviewedSample is an accepted sample that calibrates a gate.
type reviewedSample struct {
	*loop.Reviewed
	// outdated means that another version scored it. Only then is digest set, to find its new scores. It stays zero if
	// the Gating has no Digests, and the sample then counts as one that cannot be scored again.
	digest   loop.Digest
	outdated bool
}

// selectReviewed selects, in the order of the verdicts, the accepted samples that the gate could not judge, and those
// that it rejected. A sample that passed its thresholds is left out, because such samples are below them by selection,
// and would lower them.
func (c *configuredGate) selectReviewed(gating *loop.Gating) {
	if gating == nil || c.plan == nil || !c.needsReference() {
		return
	}

	c.campaign = gating.Campaign
	// A gate marks a sample that it could not judge with this score.
	marked := loop.Score{Name: c.gate.Name() + "." + ScoreReview, Value: 1}
	origins := map[string]scoreOrigin{} // caches originOf
	for i := range gating.Reviewed {
		r := &gating.Reviewed[i]
		origin, known := origins[r.Gates]
		if !known {
			origin = c.originOf(r.Gates)
			origins[r.Gates] = origin
		}
		calibrates := r.RejectedBy == c.gate.Name() || slices.Contains(r.Scores, marked)
		if origin == unrelatedScores || !calibrates {
			continue
		}

		sample := reviewedSample{Reviewed: r, outdated: origin == outdatedScores}
		if sample.outdated && i < len(gating.Digests) { // Digests is parallel to Reviewed, but may be absent
			sample.digest = gating.Digests[i]
			c.outdated = append(c.outdated, sample.digest)
		}
		c.accepted = append(c.accepted, sample)
	}
}

// outdatedKey identifies the samples to score again. Campaigns without any have the same key, and share their loads.
func (c *configuredGate) outdatedKey() []byte {
	hash := sha256.New()
	for i := range c.outdated {
		hash.Write(c.outdated[i][:])
	}
	return hash.Sum(nil)
}

// rescore scores the reviewed samples that another version scored. It omits those that are gone or cannot be scored.
func (s *Stage) rescore(
	ctx context.Context, c *configuredGate, space *loop.Space, scorer Scorer,
) (map[loop.Digest][]float64, error) {
	scores := map[loop.Digest][]float64{}
	source, ok := s.references.(reviewedSource)
	if !ok || len(c.outdated) == 0 {
		return scores, nil
	}

	samples := source.reviewedSamples(ctx, c.campaign, space, c.outdated)
	err := s.scoreEach(ctx, c, scorer, samples, func(sample *Sample, scored Scored) {
		if scored.Reject == "" {
			scores[sample.Digest] = scored.Values
		}
	})
	return scores, err
}

// checkRecalibrated returns an error if a stratum lacks a threshold that reviewers had set for another version. The
// gate would accept all samples of that stratum. It compares c's thresholds with those of a reconstruction of the
// former version.
//
// A threshold is set once a check has enough scores for its share of the budget. A new version can lose one in two
// ways: some reviewed samples cannot be scored again, or added checks make each share smaller. For example, with a
// budget of 0.03 and 3 checks, of which 1 is new, the share was 0.015 and is now 0.01, which needs more scores.
func (c *Calibrated) checkRecalibrated(space *loop.Space, rescored map[loop.Digest][]float64) error {
	former, addedChecks := c.formerScores(space, rescored)

	budget := shareOfBudget(nil, c.gating) // without gates to share it, this is the whole budget
	currentChecks := budget / c.alpha
	formerChecks := max(1, currentChecks-float64(addedChecks))
	before := &Calibrated{
		configuredGate: c.configuredGate,
		reference:      c.reference,
		reviewed:       former,
		alpha:          budget / formerChecks,
	}

	for _, stratum := range lists.SortedKeys(former) {
		for i, t := range c.Thresholds(stratum) {
			if !t.Set && before.Thresholds(stratum)[i].Set {
				check := c.plan.Checks[i].Name
				if stratum != "" {
					check += " for " + stratum
				}
				return fmt.Errorf(
					"its version changed, and %s needs %d valid samples, but only %d can be scored again: "+
						"use hone campaign gates to raise --false-rejections, or to set a reference or thresholds",
					check, t.Needed, t.References)
			}
		}
	}
	return nil
}

// formerScores reconstructs the reviewed scores that the former version had, and counts the checks that the current
// version added. Only the number of scores decides whether a threshold is set, so 0 stands in for a score that is not
// known: that of an added check, or of a sample that could not be scored again.
func (c *Calibrated) formerScores(
	space *loop.Space, rescored map[loop.Digest][]float64,
) (former strataScores, addedChecks int) {
	former = strataScores{}
	for _, r := range c.accepted {
		if !r.outdated || r.RejectedBy == c.Name() { // appealed scores cannot establish a threshold
			continue
		}

		values := c.storedScores(r.Reviewed)
		current := rescored[r.digest]
		added := 0
		for i, stored := range values {
			isNew := math.IsNaN(stored) && current != nil && !math.IsNaN(current[i])
			if isNew {
				added++
			}
			if isNew || current == nil {
				values[i] = 0
			}
		}

		addedChecks = max(addedChecks, added)
		former.add(c.stratumAt(space, r.Levels), values)
	}

	return former, addedChecks
}
