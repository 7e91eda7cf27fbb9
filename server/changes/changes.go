package changes

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
	"hone/loop/spacechange"
)

const (
	// A target that follows deployment moves a little in each round. It gets a row once a share is minTargetMove from
	// where it was at the last row.
	minTargetMove = .05
	// maxListed is the number of keys or levels that a row lists.
	maxListed = 20
)

// change is a row of the view, without its campaign.
type change struct {
	at                  int64
	round               int
	kind, before, after string
	author, reason      string
	difference          []decide.PolicyChange
}

// history is what the state has on one campaign. It stays valid after the state has changed.
type history struct {
	state.Campaign
	rounds   []state.Round
	spaces   []state.SpaceVersion
	policies map[string][]state.PolicyVersion
}

// Read returns a function that computes the rows of a state, which may be partial (C39). The function does not read the
// state, so it needs no lock.
func Read(s *state.State) func() []map[string]any {
	policies := map[string][]state.PolicyVersion{}
	for _, p := range s.Policies() {
		policies[p.Policy.Name] = s.PolicyVersions(p.Policy.Name)
	}
	histories := lists.Map(s.Campaigns(), func(c state.Campaign) history {
		return history{c, s.Rounds(c.Campaign.Name), s.SpaceVersions(c.Campaign.Space), policies}
	})

	return func() (rows []map[string]any) {
		for _, h := range histories {
			for _, c := range slices.Concat(h.ofPolicy(), h.ofCanary(), h.ofSpace(), h.ofFollowedTarget()) {
				rows = append(rows, map[string]any{
					"changed_at": time.UnixMicro(c.at).UTC(),
					"campaign":   h.Campaign.Campaign.Name,
					"round":      c.round,
					"kind":       c.kind,
					"before":     c.before,
					"after":      c.after,
					"author":     c.author,
					"reason":     c.reason,
					"difference": abbreviated(lists.Map(c.difference, decide.PolicyChange.String)),
				})
			}
		}
		return rows
	}
}

func abbreviated(items []string) string {
	return strings.Join(humanize.Abbreviate(items, maxListed), "; ")
}

// begin returns the change that an amendment makes, and the last round before it, which may be nil. author and reason
// are those of the adopted version, which explain an automatic adoption.
func (h *history) begin(a *state.Amendment, author, reason string) (change, *loop.DecidedRound) {
	earlier, _ := slices.BinarySearchFunc(h.rounds, a.At, func(r state.Round, at int64) int { return cmp.Compare(r.At, at) })
	c := change{at: a.At, round: earlier + 1, author: a.Author, reason: cmp.Or(a.Reason, reason)}
	if a.Author == state.SystemAuthor {
		c.author = cmp.Or(author, a.Author)
		c.reason = cmp.Or(reason, a.Reason)
	}
	if earlier == 0 {
		return c, nil
	}
	return c, h.rounds[earlier-1].Decided
}

// policy returns a version of a policy, or the zero value if the reader does not see it.
func (h *history) policy(name string, version int) state.PolicyVersion {
	if versions := h.policies[name]; version >= 1 && version <= len(versions) {
		return versions[version-1]
	}
	return state.PolicyVersion{}
}

func (h *history) ofPolicy() (all []change) {
	var previous *decide.Policy
	for _, a := range h.Amendments {
		next := h.policy(a.Policy, a.PolicyVersion)
		if next.Policy == nil {
			continue
		}

		c, last := h.begin(&a, next.Author, next.Reason)
		if previous == nil && last != nil {
			previous = h.policy(last.Policy, last.Round.PolicyVersion).Policy
		}
		c.kind = "policy"
		c.after = humanize.Versioned(a.Policy, a.PolicyVersion)
		if previous != nil {
			c.before = humanize.Versioned(previous.Name, previous.Version)
			c.difference = previous.Changes(next.Policy)
		}
		all = append(all, c)
		previous = next.Policy
	}
	return all
}

// ofCanary returns the rounds in which a canary of the policy began or ended. Neither needs an amendment.
func (h *history) ofCanary() (all []change) {
	previous := ""
	for i, r := range h.rounds {
		c := change{at: r.At, round: i + 1, kind: "canary", before: previous}
		if arm := r.Decided.Round.Canary; arm != nil {
			version := h.policy(r.Decided.Policy, arm.PolicyVersion)
			c.after = humanize.Versioned(r.Decided.Policy, arm.PolicyVersion)
			c.author = version.Author
			c.reason = version.Reason
		}
		if c.after != previous {
			all = append(all, c)
		}
		previous = c.after
	}
	return all
}

func (h *history) ofSpace() (all []change) {
	var previous *loop.Space
	for _, a := range h.Amendments {
		if a.SpaceVersion == 0 {
			continue
		}

		next := h.spaces[a.SpaceVersion-1]
		c, last := h.begin(&a, next.Author, next.Reason)
		if previous == nil && last != nil {
			previous = h.spaces[last.Round.SpaceVersion-1].Space
		}
		if previous == next.Space { // only the choice about retired samples has changed
			continue
		}

		c.kind = "space"
		c.after = humanize.Versioned(next.Space.Name, a.SpaceVersion)
		if previous != nil {
			c.before = humanize.Versioned(previous.Name, previous.Version)
			c.difference = spacechange.Between(previous, next.Space)
			if previous.SameButDependence(next.Space) && len(spacechange.Settings(previous, next.Space)) == 0 {
				c.kind = "target"
			}
		}
		all = append(all, c)
		previous = next.Space
	}
	return all
}

// ofFollowedTarget returns the rounds in which observations have moved the target by minTargetMove.
func (h *history) ofFollowedTarget() (all []change) {
	if !h.Campaign.Campaign.FollowDeployment {
		return nil
	}

	reported := map[string]float64{} // each level's share at its last row
	for i, r := range h.rounds {
		round := &r.Decided.Round
		s := h.spaces[round.SpaceVersion-1].Space
		shares, err := space.LevelShares(s, round.Target)
		if err != nil { // the constraints couple too many factors
			continue
		}
		follows := decide.FollowedObservations(round, r.Decided.Budget) != nil
		previous := h.spaces[h.rounds[max(0, i-1)].Decided.Round.SpaceVersion-1].Space

		var moves []decide.PolicyChange
		for f, factor := range s.Factors {
			// Other levels move a factor's shares too, and that change of the space has its own row.
			hasOtherLevels := previous != s && !hasFactorWithLevels(previous, factor)
			for l, share := range shares[f] {
				level := factor.Name + "=" + factor.Levels[l].Name
				switch before, isKnown := reported[level]; {
				case !isKnown || !follows || hasOtherLevels:
					reported[level] = share
				case math.Abs(share-before) >= minTargetMove:
					reported[level] = share
					moves = append(moves,
						decide.PolicyChange{Key: level, From: humanize.Percent(before), To: humanize.Percent(share)})
				}
			}
		}
		if len(moves) > 0 {
			all = append(all, change{
				at:         r.At,
				round:      i + 1,
				kind:       "target",
				before:     abbreviated(lists.Map(moves, func(m decide.PolicyChange) string { return m.Key + " " + m.From })),
				after:      abbreviated(lists.Map(moves, func(m decide.PolicyChange) string { return m.Key + " " + m.To })),
				author:     state.SystemAuthor,
				reason:     "follow_deployment: the observations have changed",
				difference: moves,
			})
		}
	}
	return all
}

// hasFactorWithLevels reports whether a space has a factor with the same name and the same names of levels.
func hasFactorWithLevels(s *loop.Space, factor space.Factor) bool {
	isSameLevel := func(a, b space.Level) bool { return a.Name == b.Name }
	return slices.ContainsFunc(s.Factors, func(other space.Factor) bool {
		return other.Name == factor.Name && slices.EqualFunc(other.Levels, factor.Levels, isSameLevel)
	})
}
