package state

import (
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop/arms"
)

// Before encoding version Experiments, an experiment was only a convention: the campaign NAME.control and the others
// named NAME.ARM, repeated as NAME-seed2.ARM and so on. This file turns such campaigns into records, for stored data
// and for clients that still follow the convention. No other code parses the name of an arm's campaign.
//
// Until that version is active, snapshots omit the records, so a node derives them when it restores one. All nodes
// derive them again when the version is raised, and agree from then on (I6).

var (
	seedSuffix = regexp.MustCompile(`(-seed\d+)+$`)
	// runSuffix matches what hone run appends to a project's name for its later experiments.
	runSuffix = regexp.MustCompile(`-\d+$`)
)

// splitArm splits PREFIX.ARM. family is the prefix without the number of a seed, and is empty for a name without a dot.
func splitArm(campaign string) (family, prefix, arm string) {
	dot := strings.LastIndex(campaign, ".")
	prefix = campaign[:max(0, dot)]
	return seedSuffix.ReplaceAllString(prefix, ""), prefix, campaign[dot+1:]
}

// migrateExperiments derives the records of all campaigns.
func (s *State) migrateExperiments() {
	clear(s.experiments)
	clear(s.experimentOf)

	families := map[string][]string{}
	for name := range s.campaigns {
		family, _, _ := splitArm(name)
		families[family] = append(families[family], name)
	}
	for _, campaigns := range families { // families share no names, so their order does not matter
		s.migrateFamily(campaigns)
	}
}

// migrateCampaign adds a new campaign to the experiment that its name implies, unless a record has planned it.
func (s *State) migrateCampaign(name string) {
	s.removeEmptyExperiment(name) // such a record has planned another campaign of this name
	family, prefix, arm := splitArm(name)
	if s.experimentOf[name] != "" || s.campaigns[arms.Campaign(prefix, arms.Control, 0)] == nil {
		return
	}

	if e := s.experiments[prefix]; e != nil && !e.Migrated {
		if e.Reported == "" && s.member(e, name) != nil {
			next := *e
			next.Arms = append(slices.Clip(e.Arms), Arm{arm, []string{name}})
			s.storeExperiment(&next)
		}
		return
	}

	var relatives []string
	for other := range s.campaigns {
		if !strings.HasPrefix(other, family) {
			continue
		}
		if otherFamily, _, _ := splitArm(other); otherFamily == family {
			relatives = append(relatives, other)
		}
	}
	s.migrateFamily(relatives)
}

// isImpliedByNames reports whether a migrated record has all that a command plans. It then stays migrated, so that a
// user can still add seeds to it by their names.
func (s *State) isImpliedByNames(c *PutExperiment) bool {
	e := s.experiments[s.experimentOf[arms.Campaign(c.Name, arms.Control, 0)]]
	addsNothing := c.Seeds == 1 && c.Reported == "" && c.Project == ""
	if e == nil || !e.Migrated || !addsNothing || e.Space != c.Space || e.Owner != c.Owner {
		return false
	}

	isElsewhere := func(arm string) bool { return s.experimentOf[arms.Campaign(c.Name, arm, 0)] != e.Name }
	return !slices.ContainsFunc(c.Arms, isElsewhere)
}

// migrateFamily replaces the migrated records of all campaigns of one family.
func (s *State) migrateFamily(campaigns []string) {
	slices.Sort(campaigns)
	armsOf := map[string][]string{} // by prefix
	for _, name := range campaigns {
		_, prefix, arm := splitArm(name)
		armsOf[prefix] = append(armsOf[prefix], arm)
		if e := s.experiments[prefix]; e != nil && e.Migrated {
			s.removeExperiment(prefix)
		}
	}

	// An experiment's name sorts before those of its further seeds, so it takes their campaigns first.
	for _, prefix := range lists.SortedKeys(armsOf) {
		if control := s.unassigned(prefix, arms.Control, 0); control != nil && s.experiments[prefix] == nil {
			s.storeExperiment(s.deriveExperiment(prefix, control, armsOf[prefix]))
		}
	}
}

// unassigned returns the campaign of an arm and a seed, if it exists and is in no experiment.
func (s *State) unassigned(experiment, arm string, seed int) *campaign {
	name := arms.Campaign(experiment, arm, seed)
	if c := s.campaigns[name]; c != nil && !c.deleted && s.experimentOf[name] == "" {
		return c
	}
	return nil
}

func (s *State) deriveExperiment(name string, control *campaign, armNames []string) *Experiment {
	e := &Experiment{
		Name:     name,
		Owner:    control.spec.Owner,
		Space:    control.spec.Space,
		Seeds:    1,
		At:       control.createdAt,
		Migrated: true,
	}
	for _, arm := range append([]string{arms.Control, arms.Hone}, armNames...) {
		if c := s.unassigned(name, arm, 0); c != nil && c.spec.Space == e.Space && e.Arm(arm) < 0 {
			e.Arms = append(e.Arms, Arm{arm, []string{c.spec.Name}})
		}
	}
	if e.Arm(arms.Hone) < 0 {
		return e
	}

	// Only hone run repeated an experiment, with these two arms.
	e.Project = runSuffix.ReplaceAllString(name, "")
	for seed := 1; seed < maxExperimentSeeds; seed++ {
		if !s.repeats(name, arms.Control, seed) || !s.repeats(name, arms.Hone, seed) {
			continue
		}
		e.Seeds++
		for i := range e.Arms[:2] {
			e.Arms[i].Campaigns = append(e.Arms[i].Campaigns, arms.Campaign(name, e.Arms[i].Name, seed))
		}
	}
	return e
}

// repeats reports whether a campaign repeats an arm's first one, with the seed that its name implies.
func (s *State) repeats(experiment, arm string, seed int) bool {
	c := s.unassigned(experiment, arm, seed)
	if c == nil {
		return false
	}

	first := s.unassigned(experiment, arm, 0).spec
	isAlike := c.spec.Space == first.Space && c.spec.Owner == first.Owner && c.spec.Generator == first.Generator
	return isAlike && c.spec.Seed == first.Seed+uint64(seed)
}
