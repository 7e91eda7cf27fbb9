package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"hone/internal/lists"
	"hone/loop"
)

// Excerpt selects samples of a delivery. Offsets are indices into Delivery.Samples, in ascending order.
type Excerpt struct {
	Delivery loop.Delivery
	Offsets  []int
}

// Recheck judges selected samples for a second opinion (C29), and returns their verdicts in order. It writes no packs.
func (s *Stage) Recheck(ctx context.Context, lookup Lookup, excerpts []Excerpt) ([]loop.Verdict, error) {
	verdicts := make([]loop.Verdict, lists.SumOf(excerpts, func(e Excerpt) int { return len(e.Offsets) }))
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		rest := verdicts
		for i := range excerpts {
			e := &excerpts[i]
			if err := s.startRecheck(ctx, lookup, e, group, rest); err != nil {
				return recheckError(e.Delivery.Unit, err)
			}
			rest = rest[len(e.Offsets):]
		}
		return nil
	})

	if err := group.Wait(); err != nil {
		return nil, err
	}
	return verdicts, nil
}

// recheckError wraps an error of the recheck of a unit.
func recheckError(u loop.Unit, err error) error {
	return fmt.Errorf("gate: recheck %s: %w", u.ID(), err)
}

// startRecheck reads the selected samples as memory allows, and has the group judge each and store its verdict.
func (s *Stage) startRecheck(
	ctx context.Context, lookup Lookup, e *Excerpt, group *errgroup.Group, verdicts []loop.Verdict,
) error {
	d := &e.Delivery
	judge, err := s.prepare(ctx, lookup, d)
	if err != nil {
		return err
	}
	judge.deliveryCtx = ctx

	bundle, err := s.openBundle(ctx, d)
	if err != nil {
		return err
	}
	defer bundle.close()

	for i, position := range e.Offsets {
		outOfOrder := i > 0 && position <= e.Offsets[i-1]
		if position < 0 || position >= len(d.Samples) || outOfOrder {
			return fmt.Errorf("offset %d is out of order or beyond the unit", position)
		}

		cost := s.recheckMemory.cost(d.Samples[position].Length)
		if err := s.recheckMemory.Acquire(ctx, cost); err != nil {
			return err
		}
		b, err := bundle.read(ctx, position)
		if err != nil {
			s.recheckMemory.Release(cost)
			return err
		}

		group.Go(func() error {
			defer s.recheckMemory.Release(cost)
			results, err := judge.run(ctx, position, [][]byte{b})
			if err != nil {
				return recheckError(d.Unit, err)
			}
			verdicts[i] = results[0].verdict
			return nil
		})
	}
	return nil
}

// Verify checks a result that another process's stage reported for j.Delivery: it must have a verdict and a row for
// exactly the delivered samples, with the digests, seeds and scenarios that this stage would derive, and addresses
// within its packs. Verify reads no bytes and runs no gate. The definition is nil for a result that was only repacked,
// since such a job has no rounds; Verify then skips what depends on the round.
func (s *Stage) Verify(definition *loop.Definition, gates []string, j *loop.Judged) error {
	d := &j.Delivery
	if len(j.Verdicts) != len(d.Samples) || len(j.Samples)+len(j.Rejected) != len(d.Samples) {
		return fmt.Errorf("%d judgements and %d rows for the %d samples of %s",
			len(j.Verdicts), len(j.Samples)+len(j.Rejected), len(d.Samples), d.Unit.ID())
	}

	judge := &deliveryJudge{stage: s, delivery: d, definition: definition}
	if definition != nil {
		var err error
		judge.sampler, err = s.samplers.get(definition)
		if err != nil {
			return err
		}
	}

	// The accepted and the rejected rows are each in the order of the verdicts, so each verdict consumes the next row
	// of its kind.
	accepted := j.Samples
	rejected := j.Rejected
	for i, v := range j.Verdicts {
		name := d.Unit.Name(i)
		staged := d.Samples[i]

		// Only a sample whose generator failed is rejected without a gate.
		generated := staged.Error == ""
		mustNameGate := definition != nil && generated
		lacksRow := (v.Accepted && len(accepted) == 0) || (!v.Accepted && len(rejected) == 0)

		var err error
		switch {
		case v.Index != name.Index:
			err = fmt.Errorf("the judgement is for index %d", v.Index)
		case lacksRow, v.Accepted && !generated:
			err = errors.New("the judgement contradicts the rows or the delivery")
		case v.Accepted:
			err = judge.verifyRow(i, &accepted[0])
			if err == nil {
				err = errors.Join(verifyAddress(&accepted[0], staged, j.Packs),
					s.verifyFingerprint(definition, gates, &accepted[0]))
			}
			accepted = accepted[1:]
		case len(v.Reason) > maxReason, rejected[0].Gate != v.Gate, mustNameGate && !slices.Contains(gates, v.Gate):
			err = fmt.Errorf("it was rejected by %q, which is not a gate of the campaign, or with an invalid reason",
				v.Gate)
		default: // a valid rejection
			r := &rejected[0]
			err = judge.verifyIdentity(i, &loop.SampleRow{
				Campaign: r.Campaign,
				Name:     r.Name,
				Worker:   r.Worker,
				Scenario: r.Scenario,
			}, v.Accepted)
			rejected = rejected[1:]
		}

		if err != nil {
			return fmt.Errorf("sample %s: %w", name.Key(), err)
		}
	}

	return nil
}

// verifyRow checks the row of sample i, which was accepted.
func (dj *deliveryJudge) verifyRow(i int, row *loop.SampleRow) error {
	if want := dj.delivery.Samples[i].Digest; row.Digest != want {
		return fmt.Errorf("its row has digest %s, not %s", row.Digest, want)
	}
	if row.Label != "" && !isListable([]byte(row.Label)) {
		return errors.New("its row has a label that is too long, or is not JSON")
	}
	return dj.verifyIdentity(i, row, true)
}

// verifyIdentity compares the fields of a row that follow from the sample's name. Only accepted rows have a seed and a
// weight.
func (dj *deliveryJudge) verifyIdentity(i int, row *loop.SampleRow, accepted bool) error {
	d := dj.delivery
	if row.Campaign != d.Unit.Campaign || row.Name != d.Unit.Name(i) || row.Worker != d.Worker {
		return fmt.Errorf("its row is that of %s/%s from %s", row.Campaign, row.Name.Key(), row.Worker)
	}
	if dj.definition == nil {
		return nil
	}

	want, err := dj.deriveRow(i)
	if err != nil {
		return err
	}

	// Weights are floating point, and may differ in the last bits between architectures.
	ratio := row.Weight / want.row.Weight
	sameWeight := row.Weight == want.row.Weight || (ratio > 1-1e-9 && ratio < 1+1e-9)
	sameSeedAndWeight := row.Seed == want.row.Seed && sameWeight
	sameScenario := slices.Equal(row.Scenario.Codes, want.row.Scenario.Codes) &&
		slices.Equal(row.Scenario.Fractions, want.row.Scenario.Fractions) &&
		slices.Equal(row.Scenario.Values, want.row.Scenario.Values)
	if !sameScenario || (accepted && !sameSeedAndWeight) {
		return errors.New("its row has another scenario, seed or weight than its name implies")
	}
	return nil
}

// verifyAddress checks that a row's address has the staged length, and lies within one of the packs.
func verifyAddress(row *loop.SampleRow, staged loop.Staged, packs []loop.Object) error {
	a := row.Address
	inPack := slices.ContainsFunc(packs, func(p loop.Object) bool {
		return p.Key == a.Key && a.Offset <= p.Bytes-a.Length
	})
	if a.Length != staged.Length || a.Offset < 0 || !inPack {
		return fmt.Errorf("its address %s %d+%d is not within the packs, or has the wrong length",
			a.Key, a.Offset, a.Length)
	}
	return nil
}
