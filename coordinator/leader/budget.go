package leader

import (
	"time"

	"hone/coordinator/budget"
	"hone/coordinator/state"
)

// OverBudget suspends leasing for the campaigns that do not fit their budgets, and returns the commands that pause them
// (C36). The leader calls it before it offers reopened indices, whichever command reopened them, and at the start of
// its term. The caller also calls it every few seconds, and replicates the commands.
func (l *Leader) OverBudget(s *state.State, now time.Time) []*state.SteerCampaign {
	pauses := budget.Read(s, now, l.Queued).PauseCommands()
	before := l.overBudget
	l.overBudget = nil
	for _, pause := range pauses {
		l.overBudget = append(l.overBudget, pause.Campaign)
	}

	// Leasing stops for the campaigns that are over budget now, and may resume for those that were before.
	for _, name := range append(before, l.overBudget...) {
		l.updateLeasing(s, name)
	}
	return pauses
}

// WithinBudgetAgain returns the command that resumes a campaign which a budget has paused, or nil (C36).
func (l *Leader) WithinBudgetAgain(s *state.State, now time.Time) *state.SteerCampaign {
	return budget.Read(s, now, l.Queued).ResumeCommand()
}
