package web

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"hone/api"
	"hone/internal/lists"
	"hone/server/report/describe"
)

// Bounds of what is shown of a drift: the factors that drifted most, and their levels that moved most.
const (
	maxDriftFactors = 6
	maxDriftLevels  = 10
)

// drift compares deployment with the latest target of a campaign's space.
type drift struct {
	api.Drift
	// Document is nil if there are no observations.
	Document *describe.Document
	// Retarget makes the next version of the space. Adopt switches the campaign to the latest, if it is Behind.
	Retarget, Adopt *form
	Behind          bool
}

// drift loads the drift of the campaign's space, and the forms that the visitor may use to act on it.
func (f *campaignFrame) drift(ctx context.Context) (drift, error) {
	r := f.r
	name, usedVersion := splitVersion(f.Space)
	latest, err := r.API.ShowSpace(ctx, name, 0)
	if err != nil {
		return drift{}, err
	}

	var d drift
	d.Drift, err = cached(ctx, r, revisionAt(f.Sequence), []any{name, latest.Version},
		func(ctx context.Context) (api.Drift, error) {
			return r.API.Drift(ctx, name, api.DriftOptions{Version: latest.Version, Brief: true})
		})
	if err != nil {
		return d, err
	}

	d.Document = describe.Drift(abridged(d.Drift), false /* all */)
	if describe.CanRetarget(&d.Drift) && r.can(api.RoleTuner) && r.owns("space", name, latest.Owner) {
		d.Retarget = &form{
			ID:     "retarget",
			Label:  "Retarget",
			Title:  "Fit the target of " + name + " to the observations",
			Reason: true,
			Text: fmt.Sprintf(
				"This creates space %s@%d, in which the drifted factors have their shares as observed, %s. "+
					"If they changed in that period, only the days since then count. "+
					"A campaign uses it once it is switched to that version, or if it follows the target.",
				name, latest.Version+1, describe.Period(d.From, d.Until)),
			URL:     f.URL + "/retarget",
			Hidden:  map[string]string{"space": name, "expected": strconv.Itoa(latest.Version)},
			Command: command("space", "retarget", name, "--approve"),
		}
	}

	d.Behind = usedVersion < latest.Version && !f.Ended()
	if d.Behind {
		d.Adopt = f.adoptionForm("space", name, latest.Version)
	}
	return d, nil
}

// abridged returns the part of a drift that fits a page. It does not modify the lists of d, which are cached.
func abridged(d api.Drift) *api.Drift {
	drifted := lists.Filter(d.Factors, func(f api.FactorDrift) bool { return f.Drifted })
	lists.SortByDescending(drifted, func(f api.FactorDrift) float64 { return f.Effect })
	d.Factors = lists.Filter(d.Factors, func(f api.FactorDrift) bool { return !f.Drifted })
	d.Pairs = lists.Head(d.Pairs, maxDriftFactors)

	for _, factor := range lists.Head(drifted, maxDriftFactors) {
		if len(factor.Levels) > maxDriftLevels {
			levels := slices.Clone(factor.Levels)
			lists.SortByDescending(levels, func(l api.LevelDrift) float64 { return math.Abs(l.Observed - l.Target) })
			factor.Levels = levels[:maxDriftLevels]
		}
		d.Factors = append(d.Factors, factor)
	}
	return &d
}

// retargetSpace handles the form Retarget: it creates a version of the space whose target fits the observations.
func retargetSpace(r *request) (result, error) {
	because, err := r.because()
	if err != nil {
		return result{}, err
	}

	retargeted, err := r.API.Retarget(r.Context(), r.PostFormValue("space"),
		api.Retarget{Approve: true, Because: because})
	return result{
		Message: fmt.Sprintf("Space %s is now at version %d. %s",
			retargeted.Name, retargeted.Version, sentence(retargeted.Unfitted)),
		Next: decisionsURL(r) + "#drift",
	}, err
}

// adoptSpace handles the form Adopt: it switches the campaign to another version of its space.
func adoptSpace(r *request) (result, error) {
	version, err := postedNumber("version", r.PostFormValue("version"))
	if err != nil {
		return result{}, err
	}
	c, err := r.API.AdoptSpace(r.Context(), r.PathValue("name"), api.AdoptSpace{Version: version, Steer: r.steer()})
	return result{Message: "Campaign " + c.Name + " now uses " + c.Space + ".", Next: decisionsURL(r)}, err
}
