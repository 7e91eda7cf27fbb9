package state

import "hone/loop"

// Uncommitted is a training index that has no sample. It stands for Weight indices of its component.
type Uncommitted struct {
	Name      loop.Name
	Weight    float64
	Abandoned bool
}

// Uncommitted returns a campaign's abandoned and pending training indices, in the order of their rounds. If there are
// more than limit of either kind, each component contributes its first ones, in proportion: every range of a
// component's indices is balanced in each factor.
func (s *State) Uncommitted(campaign string, limit uint64) (all []Uncommitted) {
	view, ok := s.Campaign(campaign)
	if !ok {
		return nil
	}
	total := view.Domains[loop.Train]
	for n, r := range s.campaigns[campaign].rounds {
		for _, k := range r.components {
			if k.domain != loop.Train {
				continue
			}
			take := func(indices *set, count, total uint64, abandoned bool) {
				taken := (count*min(limit, total) + max(total, 1) - 1) / max(total, 1)
				for i, from := uint64(0), uint64(0); i < taken; i++ {
					index, found := indices.next(from)
					if !found { // the indices from reserved on are pending, but in no set
						index = max(from, k.reserved)
					}
					name := loop.Name{Domain: loop.Train, Round: n + 1, Component: k.number, Index: index}
					all, from = append(all, Uncommitted{name, float64(count) / float64(taken), abandoned}), index+1
				}
			}
			take(&k.abandoned, k.abandoned.count, total.Abandoned, true)
			take(&k.open, k.quota-k.committed.count-k.abandoned.count, total.Pending, false)
		}
	}
	return all
}
