package warm

import (
	"cmp"
	"math/rand/v2"
	"os"
	"slices"

	"hone/internal/filetree"
)

// An audit runs a later call both warm and cold, and keeps the cold result.

const (
	// The number of calls from one audit to the next is between minInterval and a bound that doubles up to maxInterval.
	minInterval = 8
	maxInterval = 128
	// A cold start of large libraries costs as much as dozens of calls, so the bound is at least one call for so many
	// modules beyond those of a small library. Unlike a time, their number is the same in every run.
	modulesPerCall = 3
	smallLibrary   = 200
	// maxLevelAudits bounds the further audits, of calls with a level that no compared call has had.
	maxLevelAudits = 8
)

// auditPlan chooses the calls to audit, by their order, seeds and levels.
type auditPlan struct {
	interval, callsLeft int
	comparedLevels      map[string]bool
	levelAudits         int
}

func (p *auditPlan) cover(c *Call) {
	if p.comparedLevels == nil {
		p.comparedLevels = map[string]bool{}
	}
	for _, level := range c.Levels {
		p.comparedLevels[level] = true
	}
}

// selects counts a call, and reports whether to audit it.
func (p *auditPlan) selects(c *Call, modules int) bool {
	if p.callsLeft == 0 {
		p.interval = min(2*max(p.interval, minInterval), maxInterval)
		bound := max(p.interval, (modules-smallLibrary)/modulesPerCall)
		p.callsLeft = bound - rand.New(rand.NewPCG(c.Seed, 0)).IntN(bound-minInterval)
	}
	p.callsLeft--

	if p.callsLeft > 0 {
		hasNewLevel := slices.ContainsFunc(c.Levels, func(level string) bool { return !p.comparedLevels[level] })
		if !hasNewLevel || p.levelAudits == maxLevelAudits {
			return false
		}
		p.levelAudits++
	}
	p.cover(c)
	return true
}

func (s *Starter) needsAudit(c *Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.audits.selects(c, s.served.modules)
}

// audit runs the discarded execution first, so that both find the same files in the project.
func (s *Starter) audit(c *Call, slot *slot) error {
	warm, err := s.execute(c, slot, repeated, 0)
	if err != nil {
		return err
	}
	warmDir := c.Dir + ".warm"
	if err := os.Rename(c.Dir, warmDir); err != nil {
		return err
	}
	cold, err := s.execute(c, slot, seeded, 0)
	if err != nil {
		return err
	}

	name := firstDifference(warmDir, c.Dir)
	switch {
	case warm.obstacle != "":
		s.stayCold(seeded, warm.obstacle)
	case !warm.wasForked:
		s.explainColdCall(warm.whyCold)
	case warm.HasFailed && !cold.HasFailed:
		s.stayCold(seeded, failsWarm)
	case warm.HasFailed, cold.attempts > 1: // both have failed, or they have had different views
	case name != "" || cold.HasFailed:
		s.distrust(differIn(cmp.Or(name, "their exit status")))
	}
	return filetree.RemoveAll(warmDir)
}
