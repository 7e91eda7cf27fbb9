package coordinator

import (
	"context"
	"maps"

	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/loop"
)

// ModelFinder knows on which evaluation sets model versions were evaluated. Package analytics implements it.
type ModelFinder interface {
	// JudgedModels selects, from the sealed versions of a campaign's model lines, those that count for it. It waits
	// until the view has reached atLeast.
	JudgedModels(ctx context.Context, c *loop.Campaign, sealed map[string][]string, atLeast uint64) ([]loop.JudgedModel, error)
}

// Models returns the model versions that count for a campaign. The result is cached until another version is sealed,
// late results arrive, or something is deleted.
func (c *Coordinator) Models(ctx context.Context, name string) (leader.Models, error) {
	var campaign *loop.Campaign
	var atLeast, lateSequence uint64
	var deletions []state.Deletion

	// Collect the sealed versions of each line. The view must have reached the latest seal and the latest deletion.
	sealed := map[string][]string{}
	changed := map[string][]string{} // since the cached lookup
	count := map[string]int{}
	cached := c.KnownModels(name)
	c.node.View(func(s *state.State) {
		deletions, _ = s.Deletions()
		if len(deletions) > 0 {
			atLeast = deletions[len(deletions)-1].Sequence
		}

		for _, from := range s.LearnFrom(name) {
			line, _ := s.ModelLine(from.ModelLine)
			if count[line.Line] > 0 || len(line.Sealed) == 0 {
				continue
			}
			count[line.Line] = len(line.Sealed)
			for i, v := range line.Sealed {
				atLeast = max(atLeast, v.Sequence, v.LateSequence)
				lateSequence = max(lateSequence, v.LateSequence)
				sealed[line.Line] = append(sealed[line.Line], v.Version)
				if i >= cached.SealedCounts[line.Line] || v.LateSequence > cached.LateSequence {
					changed[line.Line] = append(changed[line.Line], v.Version)
				}
			}
		}

		if len(sealed) > 0 {
			view, _ := s.Campaign(name)
			campaign = view.Campaign
		}
	})

	if c.options.ModelFinder == nil || len(sealed) == 0 {
		return leader.Models{Campaign: name}, nil
	}

	if cached.Known && len(changed) == 0 && maps.Equal(cached.SealedCounts, count) && cached.Deletions == len(deletions) {
		return cached, nil
	}

	// Only another campaign's claim or a deletion changes whether a version counts. Without them, only the changed
	// versions are looked up, so that the query does not grow with the number of rounds.
	evalSets := map[string][]string{}
	if cached.Known && cached.Deletions == len(deletions) && !c.sharesModelLine(name, count) {
		maps.Copy(evalSets, cached.EvalSets)
		sealed = changed
		for line, versions := range changed {
			for _, version := range versions {
				delete(evalSets, line+"@"+version)
			}
		}
	}

	judged, err := c.options.ModelFinder.JudgedModels(ctx, campaign, sealed, atLeast)
	if err != nil {
		return leader.Models{}, err
	}

	models := leader.Models{
		Campaign:     name,
		Known:        true,
		LateSequence: lateSequence,
		EvalSets:     evalSets,
		SealedCounts: count,
		Deletions:    len(deletions),
	}

	for _, j := range judged {
		models.EvalSets[j.ModelLine+"@"+j.Version] = j.EvalSets
	}
	if err := c.findLateResults(ctx, campaign.Space, &models, atLeast); err != nil {
		return leader.Models{}, err
	}
	c.modelsCache.Store(name, models)
	return models, nil
}

// sharesModelLine reports whether another campaign than the named one learns from any of the lines.
func (c *Coordinator) sharesModelLine(name string, lines map[string]int) (shares bool) {
	c.node.View(func(s *state.State) {
		for _, other := range s.Campaigns() {
			for _, from := range other.Campaign.LearnFrom {
				shares = shares || (other.Campaign.Name != name && lines[from.ModelLine] > 0)
			}
		}
	})
	return shares
}

// KnownModels returns the cached result of Models, without querying the view.
func (c *Coordinator) KnownModels(name string) leader.Models {
	models, _ := c.modelsCache.Load(name)
	known, _ := models.(leader.Models)
	known.Campaign = name
	return known
}
