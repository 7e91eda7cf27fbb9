package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// idleReason is the reason why a campaign has no work for workers. why is empty if it has work or is about to.
type idleReason struct{ generator, campaign, why string }

// idleReasons returns a reason for each running or paused campaign that the caller may see.
func idleReasons(s *state.State, l *coordinator.Leadership) (all []idleReason) {
	for _, c := range s.Campaigns() {
		campaignState := coordinator.StateOf(s, &c)
		if campaignState != api.CampaignRunning && campaignState != api.CampaignPaused {
			continue
		}

		obstacles := l.Obstacles(s, c.Campaign)
		stalled := l.Stalled(s, &c)
		inFlight := lists.Sum(obstacles.InFlight[:])
		r := idleReason{generator: c.Campaign.Generator, campaign: c.Campaign.Name}
		switch {
		case campaignState == api.CampaignPaused:
			r.why = "is paused"
		case stalled != "":
			r.why = "is stalled: " + stalled
		case obstacles.BudgetExhausted:
			r.why = "has spent its money"
		case c.Total.Pending == 0: // Pending includes the samples in flight
			r.why = "waits for its next round"
		case inFlight >= c.Total.Pending:
			r.why = "has leased all its remaining samples"
		case obstacles.Staging.Full():
			r.why = "has reached the server's --staging-limit"
		}
		all = append(all, r)
	}

	return all
}

// lazyIdleReasons postpones [idleReasons], which visits every campaign, until a worker is found to be idle.
func lazyIdleReasons(s *state.State, l *coordinator.Leadership) func() []idleReason {
	return sync.OnceValue(func() []idleReason { return idleReasons(s, l) })
}

// explainIdle explains why a worker is underutilised. It returns "" if the worker is busy or is about to get work.
func explainIdle(w *leader.Worker, reasons func() []idleReason) string {
	switch {
	case w.FullDisk != "":
		return w.FullDisk
	case w.LeasedUnits >= w.Slots:
		return ""
	case w.Health == state.WorkerHeld.String() || w.Health == state.WorkerDraining.String():
		return "it is " + w.Health
	}

	var explanations, names []string
	all := reasons()
	for _, g := range w.Generators {
		names = append(names, g.Name)
		if slices.Contains(w.LacksMemoryFor, g.Name) {
			explanations = append(explanations, fmt.Sprintf(
				"it has too little memory for generator %s, which needs %d MiB", g.Name, w.Needs[g.Name].Memory))
			continue
		}

		for _, r := range all {
			if r.generator == g.Name {
				if r.why == "" { // the campaign has work for it
					return ""
				}
				explanations = append(explanations, "campaign "+r.campaign+" "+r.why)
			}
		}
	}

	if len(explanations) == 0 {
		return "no campaign needs its generators: " + cmp.Or(humanize.List(names), "it has no generator")
	}
	const maxListed = 3
	if n := len(explanations); n > maxListed {
		explanations = append(explanations[:maxListed], fmt.Sprintf("and %d more like these", n-maxListed))
	}
	return strings.Join(explanations, "; ")
}
