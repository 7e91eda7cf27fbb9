package experiment

import (
	"context"

	"hone/api/code"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/reuse"
)

// This file decides which earlier experiments supply a run's samples on a fleet: see campaigns/reuse.go.

// chooseReuseLabel sets the experiment's label, if the generator's name identifies its files.
func (r *experimentRun) chooseReuseLabel(ctx context.Context) error {
	if !code.IsIdentity(r.ws.Campaigns.PinnedGenerator) || r.plansByCost() {
		return nil
	}
	if r.ws.Campaigns.HasBegun {
		c, found, err := r.ws.Campaigns.Find(ctx, r.ws.CampaignsOf(r.ws.Entry.Name)[0])
		if found {
			r.ws.Entry.Reuse = campaigns.ReuseLabelOf(&c)
		}
		return err
	}

	own := reuse.CheckNames(r.ws.Entry.Suffix)[0]
	if r.ws.Options.Fresh || r.ws.Reuse.HasFoundChange() {
		r.ws.Entry.Reuse = own
		if err := r.ws.History.Save(); err != nil { // the run may be resumed without --fresh
			return err
		}
	}
	check, err := r.ws.Follower.RunCheck(ctx, own)
	if err != nil || r.ws.Entry.Reuse != "" {
		return err
	}

	earlier, err := r.ws.Campaigns.EarlierCheck(ctx, &check, r.ws.History.Previous.Reuse)
	isValid := false
	if err == nil && earlier != "" {
		isValid, err = r.isStillValid(ctx, earlier)
	}
	if err != nil {
		return err
	}

	r.ws.Entry.Reuse = own
	if isValid {
		r.ws.Entry.Reuse = earlier
	}
	return nil
}

// isStillValid compares the run's check with an earlier one, and says whether the samples of that one are reused.
func (r *experimentRun) isStillValid(ctx context.Context, earlier string) (bool, error) {
	own := reuse.CheckNames(r.ws.Entry.Suffix)
	same, different := r.ws.Campaigns.CompareChecks(ctx, earlier, own[0])
	if same+different == 0 {
		return false, ctx.Err()
	}
	if different == 0 {
		r.ws.Notef("The workers have made the same bytes as in %s, so the server's samples are reused where they fit.", earlier)
		return true, nil
	}

	if _, err := r.ws.Follower.RunCheck(ctx, own[1]); err != nil {
		return false, err
	}
	_, varying := r.ws.Campaigns.CompareChecks(ctx, own...)
	switch {
	case varying == 0:
		r.ws.Notef("The workers now make other bytes than in %s, so the samples are generated again.", earlier)
		r.ws.Reuse.Distrust()
	case r.ws.Inputs != nil || len(r.ws.Entry.Corrects) > 0:
		r.ws.Notef("The generator is not deterministic, but its inputs are unchanged, " +
			"so the server's samples are reused where they fit.")
		return true, nil
	default:
		r.ws.Notef(`The generator is not deterministic, so the server's samples are not reused. To reuse them, list what ` +
			`it reads outside the project under inputs in hone.yaml ("inputs: []" if nothing).`)
	}
	return false, nil
}

// plansByCost reports whether the campaigns plan by the time or the cost of their samples. They would plan differently
// with reused ones, which are free.
func (r *experimentRun) plansByCost() bool {
	return r.ws.BaseCampaign.ByMoney || r.ws.Policy.Value.Time
}

// sampleSource identifies the samples that the run shares with others, and reports whether it takes earlier ones.
func (r *experimentRun) sampleSource() (id string, isReused bool) {
	if label := r.ws.Entry.Reuse; label != "" {
		return label, label != reuse.CheckNames(r.ws.Entry.Suffix)[0]
	}
	return r.ws.Reuse.StoreID(), r.ws.Reuse.IsActive()
}
