package gate

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"hone/internal/quality/membership"
	"hone/internal/quality/neighbours"
	"hone/loop"
)

const (
	// maxAttacked bounds the protected records, and the holdout records, that an audit attacks.
	maxAttacked = 5000
	// defaultAuditSamples bounds the samples that an audit reads if the campaign requires no bound.
	defaultAuditSamples = 100_000
)

// auditor is what the audits of one setup of the gate privacy share (C31).
type auditor struct {
	parameters privacyParameters
	data       *Data
	protected  *neighbours.Records
	side       int

	mu      sync.Mutex
	targets *targets
}

// targets are the records under attack. Members and holdout are in one set, so that a search treats them alike.
type targets struct {
	neighbours.Records
	// members counts the protected records, which come first.
	members int
	// spacings holds each record's distance to the nearest other protected record, which the attacker is assumed to know.
	spacings []float64
}

// load chooses the targets on first use. Gate machines, which never audit, thus do not pay for them.
func (a *auditor) load(ctx context.Context, s *Stage) (*targets, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.targets != nil {
		return a.targets, nil
	}
	t := &targets{members: min(a.protected.Len(), maxAttacked)}
	for i := range t.members {
		t.Add(a.protected.At(i * a.protected.Len() / t.members))
	}
	holdout := a.data.Setup.References["holdout"]
	keep := func(d loop.Digest) bool {
		return float64(binary.BigEndian.Uint32(d[8:]))/(1<<32)*float64(holdout.Samples) < maxAttacked
	}
	for sample, err := range a.data.samples(ctx, "holdout", keep) {
		if err != nil {
			return nil, err
		}
		if r, err := s.record(ctx, sample, a.side); err != nil {
			return nil, err
		} else if r != nil && !a.protected.Has(r) {
			t.Add(r)
		}
	}
	if t.Len() == t.members {
		return nil, fmt.Errorf("%s has no usable record that is not also protected", holdout)
	}
	for i := range t.Len() {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		t.spacings = append(t.spacings, a.protected.Spacing(t.At(i)))
	}
	a.targets = t
	return t, nil
}

// record decodes a sample within the stage's limits. It returns nil if the sample has no image, or a flat one.
func (s *Stage) record(ctx context.Context, sample *Sample, side int) (*neighbours.Record, error) {
	res := &resources{stage: s}
	defer res.release()
	if err := res.acquire(ctx, sample); err != nil {
		return nil, err
	}
	img, err := sample.mainImage()
	if err != nil {
		return nil, nil //nolint:nilerr,nilnil // it passed before the gate was added, and reveals nothing to this attack
	}
	return neighbours.NewRecord(img, side), nil
}

// NewAudit starts a membership-inference audit without samples. It returns nil if none of the named gates has one, and
// otherwise waits until that gate is loaded.
func (s *Stage) NewAudit(ctx context.Context, space *loop.Space, names []string, gating *loop.Gating) (loop.Auditing, error) {
	if _, builtIn := s.gates[Privacy{}.Name()].(Privacy); !builtIn || !slices.Contains(names, Privacy{}.Name()) {
		return nil, nil //nolint:nilnil // there is nothing to audit
	}
	// Gates that only gate machines have do not matter, except for their share of the budget.
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return s.gates[name] == nil })
	all, err := s.configure(space, names, gating)
	if err != nil {
		return nil, err
	}
	c := &all[slices.Index(names, Privacy{}.Name())]
	l := s.findLoad(space, c, true)
	if err := l.wait(ctx, 0); err != nil {
		return nil, err
	}
	filter, err := l.result(space, c, gating, shareOfBudget(all, gating))
	if err != nil {
		return nil, err
	}
	t, err := l.auditor.load(ctx, s)
	if err != nil {
		return nil, err
	}
	return &audit{auditor: l.auditor, stage: s, attacked: t, records: slices.Repeat([]membership.Record{{Ratio: math.Inf(1)}}, t.Len()),
		radius: max(certainCopy, 1-filter.(*Calibrated).Thresholds("")[0].Value)}, nil
}

// audit implements loop.Auditing. It retains two numbers per target, however many samples it reads.
type audit struct {
	*auditor
	stage    *Stage
	attacked *targets
	// radius is the copy ratio below which the gate rejects.
	radius float64

	// records describes each target by the samples so far.
	records []membership.Record
	samples uint64
}

func (a *audit) Limit() uint64 {
	switch p := a.parameters; {
	case p.AuditSamples != nil:
		return uint64(min(*p.AuditSamples, 1<<53))
	case p.MaxTPR != nil: // a subset would understate the leak
		return math.MaxUint64
	}
	return defaultAuditSamples
}

func (a *audit) Add(ctx context.Context, samples iter.Seq2[[]byte, error]) error {
	var mu sync.Mutex
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(max(1, cap(a.stage.workerSlots)/2)) // the other half is left to the gates
	for b, err := range samples {
		if err != nil || groupCtx.Err() != nil {
			group.Go(func() error { return err })
			break
		}
		a.samples++
		group.Go(func() error {
			_, members, _, err := loop.ReadSample(b, loop.MaxSampleBytes)
			if err != nil {
				return err
			}
			r, err := a.stage.record(groupCtx, &Sample{Members: members}, a.side)
			if r == nil {
				return err
			}
			matches := a.attacked.Search(r)
			mu.Lock()
			defer mu.Unlock()
			a.recordMatches(matches)
			return nil
		})
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

// recordMatches updates the targets that are near one sample. There are always several.
func (a *audit) recordMatches(matches []neighbours.Match) {
	for i, m := range matches {
		r, spacing := &a.records[m.Position], a.attacked.spacings[m.Position]
		if r.Ratio = min(r.Ratio, m.Distance/spacing); i == 0 {
			next := matches[1].Distance
			r.Margin = max(r.Margin, (next*next-m.Distance*m.Distance)/(spacing*spacing))
		}
	}
}

func (a *audit) Result() loop.Audit {
	t := a.attacked
	r, references := membership.Audit(a.records[:t.members], a.records[t.members:], a.radius), a.data.Setup.References
	out := loop.Audit{Protected: references["protected"].String(), Holdout: references["holdout"].String(), Members: t.members, NonMembers: t.Len() - t.members,
		Samples: a.samples, Attack: r.Attack, TPR: r.Rate, Lower: r.Lower, Upper: r.Upper}
	if a.parameters.MaxTPR != nil {
		out.Bound = *a.parameters.MaxTPR
	}
	return out
}
