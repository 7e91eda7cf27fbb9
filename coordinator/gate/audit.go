package gate

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"hone/dataset/media/quality/membership"
	"hone/dataset/media/quality/neighbours"
	"hone/loop"
	loopsample "hone/loop/sample"
)

const (
	// maxAttacked bounds the protected records, and the holdout records, that an audit attacks.
	maxAttacked = 5000
	// defaultAuditSamples bounds the samples that an audit reads if the campaign requires no bound.
	defaultAuditSamples = 100_000
)

// auditor holds the state that all audits with one setup of the gate privacy share (C31).
//
// An audit is a membership-inference attack on a dataset version: from the generated samples alone, it tries to tell
// the members (the protected records, on which the generator was trained) from the holdout (records that it never saw).
// A record is an image reduced to a small grey square. A sample's copy ratio is its distance to a record, divided by
// that record's spacing (see targets): 0 for a copy, and about 1 for an unrelated image.
type auditor struct {
	parameters privacyParameters
	data       *Data
	protected  *neighbours.Records
	// recordSide is the width and height of all records, in pixels.
	recordSide int

	mu      sync.Mutex
	targets *targets
}

// targets are the records under attack. Members and holdout are in one set, so that a search treats them alike.
type targets struct {
	neighbours.Records
	// members counts the protected records, which come first.
	members int
	// spacings holds each record's distance to the nearest other protected record, which the attacker is assumed to
	// know.
	spacings []float64
}

// chooseTargets chooses the targets on first use. Gate machines, which never audit, thus do not pay for them.
func (a *auditor) chooseTargets(ctx context.Context, s *Stage) (*targets, error) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.targets != nil {
		return a.targets, nil
	}

	// Take members at even intervals from the protected records.
	attacked := &targets{members: min(a.protected.Len(), maxAttacked)}
	for i := range attacked.members {
		attacked.Add(a.protected.At(i * a.protected.Len() / attacked.members))
	}

	// Take about maxAttacked holdout records. Four bytes of a digest serve as a uniform number in [0, 1), so each
	// record is chosen with probability maxAttacked/holdout.Samples, and every audit chooses the same. Bytes 0 to 7
	// select the samples for fitting and calibration, so the next four make this choice independent of those.
	const auditDigestOffset = 8
	holdout := a.data.Setup.References["holdout"]
	inSubset := func(d loop.Digest) bool {
		return uniformOf(d, auditDigestOffset)*float64(holdout.Samples) < maxAttacked
	}
	for sample, err := range a.data.samples(ctx, "holdout", inSubset) {
		if err != nil {
			return nil, err
		}
		record, err := s.recordOf(ctx, sample, a.recordSide)
		if err != nil {
			return nil, err
		}
		if record != nil && !a.protected.Has(record) {
			attacked.Add(record)
		}
	}

	if attacked.Len() == attacked.members {
		return nil, fmt.Errorf("%s has no usable record that is not also protected", holdout)
	}

	for i := range attacked.Len() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		attacked.spacings = append(attacked.spacings, a.protected.Spacing(attacked.At(i)))
	}
	a.targets = attacked
	return attacked, nil
}

// recordOf decodes a sample within the stage's limits, and reduces its image to a record. It returns nil if the sample
// has no image, or a flat one.
func (s *Stage) recordOf(ctx context.Context, sample *Sample, recordSide int) (*neighbours.Record, error) {
	res := &resources{stage: s}
	defer res.release()
	if err := res.acquire(ctx, sample); err != nil {
		return nil, err
	}
	if err := sample.addPreview(ctx); err != nil {
		return nil, err
	}
	img, err := sample.mainImage()
	if err != nil {
		return nil, nil //nolint:nilerr,nilnil // it passed before the gate was added, and reveals nothing to this attack
	}
	return neighbours.NewRecord(img, recordSide), nil
}

// NewAudit starts a membership-inference audit without samples. It returns nil if none of the named gates has one, and
// otherwise waits until that gate is loaded.
func (s *Stage) NewAudit(
	ctx context.Context, space *loop.Space, names []string, gating *loop.Gating,
) (loop.Auditing, error) {
	if _, builtIn := s.gates[privacyGate].(Privacy); !builtIn || !slices.Contains(names, privacyGate) {
		return nil, nil //nolint:nilnil // there is nothing to audit
	}

	// Gates that only gate machines have cannot be configured here, so their share of the budget of false rejections
	// is ignored. That can only raise the share of the gate privacy, and with it rejectBelowRatio.
	names = s.ownGates(names)
	all, err := s.configure(space, names, gating)
	if err != nil {
		return nil, err
	}

	// Load and calibrate the gate privacy, because the attacks need to know its threshold.
	privacy := &all[slices.Index(names, privacyGate)]
	const noTimeout = 0
	loaded := s.findLoad(space, privacy, startIfMissing)
	if err := loaded.wait(ctx, noTimeout); err != nil {
		return nil, err
	}

	calibrated, err := loaded.result(space, privacy, gating, shareOfBudget(all, gating))
	if err != nil {
		return nil, err
	}
	attacked, err := loaded.auditor.chooseTargets(ctx, s)
	if err != nil {
		return nil, err
	}

	// The gate's only check scores 1 minus the copy ratio, and has one stratum (""), so 1 minus its threshold is a copy
	// ratio. Each target's ratio starts at infinity, because no sample is near it yet.
	threshold := calibrated.(*Calibrated).Thresholds("")[0].Value
	return &audit{
		auditor: loaded.auditor,
		stage:   s,

		evidence:         slices.Repeat([]membership.Record{{Ratio: math.Inf(1)}}, attacked.Len()),
		rejectBelowRatio: max(certainCopyRatio, 1-threshold),
	}, nil
}

// audit implements loop.Auditing. It retains two numbers per target, however many samples it reads.
type audit struct {
	// auditor has chosen its targets, which never change afterwards, and so are read without its lock.
	*auditor
	stage *Stage
	// rejectBelowRatio is the copy ratio below which the gate rejects: the calibrated one, or else certainCopyRatio.
	rejectBelowRatio float64

	// evidence has, for each target, what the samples so far reveal about it.
	evidence []membership.Record
	samples  uint64
}

// Limit returns the most samples that the audit reads.
func (a *audit) Limit() uint64 {
	p := a.parameters
	switch {
	case p.AuditSamples != nil:
		return uint64(min(*p.AuditSamples, 1<<53)) // the parameter is a float, and must not overflow the conversion
	case p.MaxTPR != nil: // the attack's true-positive rate is bounded, and a subset of samples would understate it
		return math.MaxUint64
	}
	return defaultAuditSamples
}

// Add compares samples with the targets, in parallel.
func (a *audit) Add(ctx context.Context, samples iter.Seq2[[]byte, error]) error {
	var mu sync.Mutex
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(max(1, cap(a.stage.cpuSlots)/2)) // the other half is left to the gates

	for stored, err := range samples {
		sample := new(Sample)
		if err == nil {
			_, sample.Members, _, err = loopsample.ReadSample(stored, loopsample.MaxSampleBytes)
		}
		if err != nil || groupCtx.Err() != nil {
			group.Go(func() error { return err }) // reports a read error through Wait
			break
		}

		a.samples++
		group.Go(func() error {
			record, err := a.stage.recordOf(groupCtx, sample, a.recordSide)
			if record == nil {
				return err
			}
			matches := a.targets.Search(record)
			mu.Lock()
			defer mu.Unlock()
			a.updateEvidence(matches)
			return nil
		})
	}

	return cmp.Or(group.Wait(), ctx.Err())
}

// updateEvidence updates the evidence on the targets near one sample, which are given nearest first. There are always
// several. Each target keeps its lowest copy ratio. The nearest also keeps its highest margin: how much nearer the
// sample is to it than to the second nearest, as a difference of squared distances in units of its spacing.
func (a *audit) updateEvidence(matches []neighbours.Match) {
	for i, m := range matches {
		evidence := &a.evidence[m.Position]
		spacing := a.targets.spacings[m.Position]
		evidence.Ratio = min(evidence.Ratio, m.Distance/spacing)
		if i == 0 {
			next := matches[1].Distance
			evidence.Margin = max(evidence.Margin, (next*next-m.Distance*m.Distance)/(spacing*spacing))
		}
	}
}

// Result runs the attacks on the evidence so far, and reports the strongest.
func (a *audit) Result() loop.Audit {
	attacked := a.targets
	result := membership.Audit(a.evidence[:attacked.members], a.evidence[attacked.members:], a.rejectBelowRatio)
	references := a.data.Setup.References
	out := loop.Audit{
		Protected:  references["protected"].String(),
		Holdout:    references["holdout"].String(),
		Members:    attacked.members,
		NonMembers: attacked.Len() - attacked.members,
		Samples:    a.samples,
		Attack:     result.Attack,
		TPR:        result.Rate,
		Lower:      result.Lower,
		Upper:      result.Upper,
	}
	if a.parameters.MaxTPR != nil {
		out.Bound = *a.parameters.MaxTPR
	}
	return out
}
