package runner

import (
	"context"

	"hone/api/code"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/reuse"
)

// This file decides which earlier experiments supply a run's samples on a fleet: see campaigns/reuse.go.

// chooseReuseLabel sets the experiment's label, if the generator's name identifies its files.
func (r *experimentRun) chooseReuseLabel(ctx context.Context) error {
	if !code.IsIdentity(r.campaigns.PinnedGenerator) || r.plansByCost() {
		return nil
	}
	if r.campaigns.HasBegun {
		c, found, err := r.campaigns.Find(ctx, r.CampaignsOf(r.entry.Name)[0])
		if found {
			r.entry.Reuse = campaigns.ReuseLabelOf(&c)
		}
		return err
	}

	own := reuse.CheckNames(r.entry.Suffix)[0]
	if r.options.Fresh || r.reuse.HasFoundChange() {
		r.entry.Reuse = own
		if err := r.history.Save(); err != nil { // the run may be resumed without --fresh
			return err
		}
	}
	check, err := r.follower.RunCheck(ctx, own)
	if err != nil || r.entry.Reuse != "" {
		return err
	}

	earlier, err := r.campaigns.EarlierCheck(ctx, &check, r.history.Previous.Reuse)
	isValid := false
	if err == nil && earlier != "" {
		isValid, err = r.isStillValid(ctx, earlier)
	}
	if err != nil {
		return err
	}

	r.entry.Reuse = own
	if isValid {
		r.entry.Reuse = earlier
	}
	return nil
}

// isStillValid compares the run's check with an earlier one, and says whether the samples of that one are reused.
func (r *experimentRun) isStillValid(ctx context.Context, earlier string) (bool, error) {
	own := reuse.CheckNames(r.entry.Suffix)
	same, different := r.campaigns.CompareChecks(ctx, earlier, own[0])
	if same+different == 0 {
		return false, ctx.Err()
	}
	if different == 0 {
		r.Notef("The workers have made the same bytes as in %s, so the server's samples are reused where they fit.", earlier)
		return true, nil
	}

	if _, err := r.follower.RunCheck(ctx, own[1]); err != nil {
		return false, err
	}
	_, varying := r.campaigns.CompareChecks(ctx, own...)
	switch {
	case varying == 0:
		r.Notef("The workers now make other bytes than in %s, so the samples are generated again.", earlier)
		r.reuse.Distrust()
	case r.Inputs != nil || len(r.entry.Corrects) > 0:
		r.Notef("The generator is not deterministic, but its inputs are unchanged, " +
			"so the server's samples are reused where they fit.")
		return true, nil
	default:
		r.Notef(`The generator is not deterministic, so the server's samples are not reused. To reuse them, list what ` +
			`it reads outside the project under inputs in hone.yaml ("inputs: []" if nothing).`)
	}
	return false, nil
}

// plansByCost reports whether the campaigns plan by the time or the cost of their samples. They would plan differently
// with reused ones, which are free.
func (r *experimentRun) plansByCost() bool { return r.BaseCampaign.ByMoney || r.Policy.Value.Time }

// sampleSource identifies the samples that the run shares with others, and reports whether it takes earlier ones.
func (r *experimentRun) sampleSource() (id string, isReused bool) {
	if label := r.entry.Reuse; label != "" {
		return label, label != reuse.CheckNames(r.entry.Suffix)[0]
	}
	return r.reuse.StoreID(), r.reuse.IsActive()
}
