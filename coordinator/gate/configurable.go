package gate

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"iter"

	"hone/loop"
	spaces "hone/loop/space"
)

// A calibrated gate only scores samples, and the stage sets the thresholds: it scores a reference dataset of valid
// samples, and chooses thresholds that reject at most the campaign's false-rejection budget of such samples. Each
// stratum, a combination of levels of some factors, has its own thresholds. A setup is a campaign's parameters for a
// gate, with the dataset versions that they were pinned to.

// Configurable is a gate with parameters. The stage never calls its Judge, but that of the gate that its [Plan]
// produces; embed [Unconfigured] to satisfy [Gate].
type Configurable interface {
	Gate
	// Parameters declares the parameters. The stage rejects unknown names, wrong types and missing required parameters
	// before it calls Configure. A calibrated gate includes [CalibrationParameters].
	Parameters() []loop.GateParameter
	// Configure validates the parameters, a JSON object, without I/O. It is called often, and must be cheap. The field
	// of a *loop.Error is the parameter's name.
	Configure(space *loop.Space, parameters json.RawMessage) (Plan, error)
}

// Unconfigured provides the Judge method of a [Configurable] gate.
type Unconfigured struct{}

// Judge fails, because the gate has no parameters yet.
func (Unconfigured) Judge(context.Context, *Sample) (bool, string, []loop.Score, error) {
	return false, "", nil, errors.New("the gate must be configured by a stage")
}

// Plan describes a configured gate before any data is loaded. It has either Load, or Checks and Fit. The stage calls
// these functions once per process and setup, in the background; their results must depend only on the data.
type Plan struct {
	// Load returns a gate that gives its own verdicts.
	Load func(ctx context.Context, data *Data) (Gate, error)

	// Checks are the scores of a calibrated gate. The stage turns them into verdicts (C30).
	Checks []Check
	// Fit returns the gate's scorer.
	Fit func(ctx context.Context, data *Data) (Scorer, error)
	// CalibrateOn is the dataset parameter whose samples are scored to set the thresholds. Default: "reference".
	CalibrateOn string
	// FitShare is the share of that dataset that Fit may read. Only the rest is scored, as split conformal prediction
	// requires. Samples are assigned by digest.
	FitShare float64
	// Private withholds scores and thresholds from rows, reasons and reports. Since nothing can then be reviewed, a
	// private gate has one stratum, and fails to load if it has too few references.
	Private bool

	// CheckReferences optionally validates the datasets, by parameter, when they are pinned. The field of a *loop.Error
	// is the parameter's name.
	CheckReferences func(references map[string]loop.Reference) error
}

// Check is one score of a calibrated gate. A higher score is worse.
type Check struct {
	// Name is the score's name, stored as GATE.NAME.
	Name string
	// Problem begins the reason for a rejection, such as "the image is noisy".
	Problem string
	// Floor is the lowest threshold that calibration may set.
	Floor *float64
	// Default is the threshold if the campaign gives neither a reference nor a threshold. If it is nil, the samples of
	// such a campaign go to review.
	Default *float64
	// Flag makes the check review-only: a sample above the threshold is accepted with the score GATE.FLAG = 1. Such a
	// check is calibrated to flag [FlagRate] of valid samples, and uses none of the false-rejection budget.
	Flag string
}

// Names of the scores that put an accepted sample in the review queue. Their value is 1.
const (
	// ScoreReview marks a sample for which a check had no threshold.
	ScoreReview = "review"
	// ScoreSuspectedLabel is the [Check.Flag] of checks that look for wrong labels.
	ScoreSuspectedLabel = "suspected_label"
)

// FlagRate is the share of valid samples that a review-only check flags.
const FlagRate = 0.01

// Scorer scores a generated or reference sample. It must be deterministic and safe for concurrent use.
type Scorer func(ctx context.Context, s *Sample) (Scored, error)

// Scored is the result of a [Scorer].
type Scored struct {
	// Values has one score per check, in the order of [Plan.Checks]. NaN means that the check does not apply to the
	// sample: it is not stored, and rejects nothing.
	Values []float64
	// Reject is the reason to reject a sample that cannot be scored, such as one without an image. Reference samples
	// with a reason are skipped.
	Reject string
	// Review sends an accepted sample to review, for example because the gate has no references of its class.
	Review bool
}

// CalibrationParameters declares by and thresholds, which the stage interprets for every calibrated gate.
func CalibrationParameters() []loop.GateParameter {
	return []loop.GateParameter{
		{
			Name: "by",
			Type: loop.ParameterList,
			Doc:  "The factors whose levels form the strata. Default: the class factor, if there is one",
		},
		{
			Name: "thresholds",
			Type: loop.ParameterObject,
			Doc:  "Explicit thresholds by check name. These checks are not calibrated",
		},
	}
}

// ClassFactor returns the index of the factor named "class" or else "label", or -1.
func ClassFactor(space *loop.Space) int {
	exists := func(name string) bool { return space.Factor(name) >= 0 }
	return space.Factor(spaces.ClassFactor(spaces.ClassForStatistics, "" /* quotaBy */, exists))
}

// References reads the datasets that gates' parameters name.
type References interface {
	// Samples yields, in manifest order, the samples of a dataset version whose digest keep accepts. Their scenarios
	// are coded in space; factors and levels that the dataset lacks are space.Unknown. It fails if the version's
	// manifest is not the pinned one, and ends at the first error.
	Samples(ctx context.Context, r loop.Reference, space *loop.Space, keep func(loop.Digest) bool) iter.Seq2[*Sample, error]
}

// Data is what a [Plan] may load.
type Data struct {
	Space *loop.Space
	Setup loop.GateSetup

	references References
	plan       *Plan
	// needsImages lets previews stand in for missing images.
	needsImages bool
	// auditor is set by the Fit of the gate privacy.
	auditor *auditor
}

// Has reports whether the campaign sets a dataset parameter.
func (d *Data) Has(parameter string) bool {
	_, ok := d.Setup.References[parameter]
	return ok
}

// Samples streams the dataset that a parameter names, or nothing if it is not set. Of the dataset that calibrates the
// gate it yields only [Plan.FitShare]. The caller must bound what it retains.
func (d *Data) Samples(ctx context.Context, parameter string) iter.Seq2[*Sample, error] {
	if d.plan.Fit != nil && parameter == d.plan.CalibrateOn {
		return d.samples(ctx, parameter, d.forFitting)
	}
	return d.samples(ctx, parameter, func(loop.Digest) bool { return true })
}

// forFitting selects the samples that Fit reads. It reads four bytes of the digest as a uniform number in [0, 1), so
// that identical samples are never on both sides of the split.
func (d *Data) forFitting(digest loop.Digest) bool {
	return uniformOf(digest, 0) < d.plan.FitShare
}

// maxCalibration bounds the expected number of reference samples that are scored, and so the memory for their scores.
const maxCalibration = 1_000_000

// forCalibration selects the samples that Fit does not read. If there are more than maxCalibration, it keeps each with
// probability maxCalibration/rest, by the next four bytes of the digest.
func (d *Data) forCalibration(digest loop.Digest) bool {
	rest := float64(d.Setup.References[d.plan.CalibrateOn].Samples) * (1 - d.plan.FitShare)
	return !d.forFitting(digest) && uniformOf(digest, 4)*rest < maxCalibration
}

// samples streams those samples of a parameter's dataset whose digest keep accepts, or nothing if it is not set.
func (d *Data) samples(ctx context.Context, parameter string, keep func(loop.Digest) bool) iter.Seq2[*Sample, error] {
	r, ok := d.Setup.References[parameter]
	if ok && d.references != nil {
		samples := d.references.Samples(ctx, r, d.Space, keep)
		if d.needsImages {
			return withPreviews(ctx, samples)
		}
		return samples
	}
	return func(yield func(*Sample, error) bool) {
		if ok {
			yield(nil, fmt.Errorf("%s %s: this stage cannot read datasets", parameter, r))
		}
	}
}

// MemoryReferences is a [References] that holds samples by dataset name, for tests and benchmarks. A sample without a
// digest is given one from its position.
type MemoryReferences map[string][]*Sample

// Samples yields copies of the dataset's samples.
func (m MemoryReferences) Samples(
	_ context.Context, r loop.Reference, space *loop.Space, keep func(loop.Digest) bool,
) iter.Seq2[*Sample, error] {
	return func(yield func(*Sample, error) bool) {
		samples, ok := m[r.Dataset]
		if !ok {
			yield(nil, loop.NotFound("dataset", "there is no dataset %q", r.Dataset))
		}

		for i, s := range samples {
			c := &Sample{
				Space:    space,
				Name:     s.Name,
				Scenario: s.Scenario,
				Members:  s.Members,
				Digest:   s.Digest,
			}
			if c.Digest.IsZero() {
				c.Digest = sha256.Sum256(binary.BigEndian.AppendUint64(nil, uint64(i)))
			}
			if keep(c.Digest) && !yield(c, nil) {
				return
			}
		}
	}
}

// uniformOf maps the four bytes of a digest at offset to a number in [0, 1). Offsets that do not overlap give
// independent numbers.
func uniformOf(d loop.Digest, offset int) float64 {
	return float64(binary.BigEndian.Uint32(d[offset:])) / (1 << 32)
}
