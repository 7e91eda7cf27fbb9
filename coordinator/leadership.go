package coordinator

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"hone/coordinator/budget"
	"hone/coordinator/leader"
	"hone/coordinator/schedule"
	"hone/coordinator/state"
	"hone/loop"
)

// Leadership is a view of the leader's soft state: connected workers, their leases, and failures. A new leader
// rebuilds it. A follower has a nil *Leadership, on which only the methods that mention followers may be called.
type Leadership struct {
	leader *leader.Leader
	// whole is the unfiltered state: estimates depend on all campaigns. The state that a method takes may lack those
	// that the reader may not see (C39).
	whole *state.State
}

// View calls read with the state and the leader's soft state; l is nil if this node is not the leader. Both are locked
// until read returns, and must not be retained.
func (c *Coordinator) View(read func(s *state.State, l *Leadership)) {
	var l *Leadership
	if t, err := c.currentTerm(); err == nil { // lock order: see term.mu
		t.mu.Lock()
		defer t.unlock()
		l = &Leadership{leader: t.leader}
	}

	c.node.View(func(s *state.State) {
		if l != nil {
			l.whole = s
		}
		read(s, l)
	})
}

// ViewAs is View with the part of the state that the context's reader may see (C39).
func (c *Coordinator) ViewAs(ctx context.Context, read func(s *state.State, l *Leadership)) {
	c.View(func(s *state.State, l *Leadership) { read(c.node.Visible(ctx, s), l) })
}

// Budgets calls read with the budgets, which count all campaigns. Those that the context's reader may not see are
// confidential (C39). The state is locked until read returns.
func (c *Coordinator) Budgets(ctx context.Context, read func(*budget.Ledger)) {
	c.View(func(s *state.State, l *Leadership) {
		view := c.node.Visible(ctx, s)
		ledger := budget.Read(s, time.Now(), l.Queued)
		for i := range ledger.Statuses {
			b := &ledger.Statuses[i]
			b.Confidential = view.Hides(state.BudgetKind, b.Owner)
			b.Uncounted = visibleCampaigns(view, b.Uncounted)
		}
		read(ledger)
	})
}

func visibleCampaigns(s *state.State, names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return s.Hides(state.CampaignKind, name) })
}

// InFlight counts a component's leased or staged samples, and its pending ones.
func (l *Leadership) InFlight(at schedule.Place) (inFlight, pending uint64) {
	supply := l.leader.Supply(at)
	return supply.InFlight, supply.Waiting
}

// Obstacles returns the known reasons why a campaign is not progressing; nil on a follower.
func (l *Leadership) Obstacles(s *state.State, campaign *loop.Campaign) *leader.Obstacles {
	if l == nil {
		return nil
	}
	o := l.leader.Obstacles(s, campaign)
	return &o
}

// Stalled says why a campaign makes no progress although no user paused it, or returns "". A follower knows only of the
// campaigns that were paused because of their gates.
func (l *Leadership) Stalled(s *state.State, campaign *state.Campaign) string {
	_, cause := l.ClassifyStall(s, campaign)
	return cause
}

// ClassifyStall is like Stalled, but also returns the kind of the cause, as [leader.Leader.Stalled] does. The kind is
// "paused" for every campaign that Hone itself has paused.
func (l *Leadership) ClassifyStall(s *state.State, campaign *state.Campaign) (kind, cause string) {
	switch {
	case campaign.Steered.Halt: // Steered is the latest pause, resumption or closing; a halt is due to gate rejections
		return "paused", campaign.Steered.Reason
	case campaign.State == state.Paused && campaign.Steered.Author == state.SystemAuthor:
		return "paused", "" // the pause shows its own reason
	case l == nil:
		return "", ""
	}
	return l.leader.Stalled(s, campaign, time.Now())
}

// Queued returns the number of a campaign's samples that await the gates; 0 on a follower.
func (l *Leadership) Queued(campaign string) uint64 {
	if l == nil {
		return 0
	}
	return l.leader.Queued(campaign)
}

// Delivered returns the bytes that workers have delivered in this term; zero on a follower.
func (l *Leadership) Delivered() leader.Delivered {
	if l == nil {
		return leader.Delivered{}
	}
	return l.leader.Delivered()
}

// Completion returns a campaign's ETA, or whether a finished campaign met its deadline. The ETA is the zero value on a
// follower, while it is unknown, and while the campaign is stalled.
func (l *Leadership) Completion(s *state.State, campaign *state.Campaign) leader.Completion {
	c, ended := leader.FinalCompletion(s, campaign.Campaign.Name)
	if !ended && l != nil {
		c = l.leader.Completion(l.whole, campaign.Campaign.Name, time.Now())
	}
	if !ended && campaign.LastRound() == 0 {
		return leader.Completion{}
	}
	if !c.Expected.IsZero() && l.Stalled(s, campaign) != "" {
		return leader.Completion{}
	}
	return c
}

// EarliestDeadline returns the earliest deadline that a campaign with a deadline can meet; zero if unknown, as on a
// follower.
func (l *Leadership) EarliestDeadline(campaign *loop.Campaign, deadline time.Time) time.Time {
	if l == nil {
		return time.Time{}
	}
	_, possible := l.leader.AdmitDeadline(l.whole, campaign, deadline, time.Now())
	return possible
}

// Endangers lists the campaigns of s whose deadlines are at risk or missed because of this one; nil on a follower.
func (l *Leadership) Endangers(s *state.State, campaign *state.Campaign) []string {
	if l == nil {
		return nil
	}
	return visibleCampaigns(s, l.leader.Endangers(l.whole, campaign, time.Now()))
}

// Workers returns the connected workers, sorted by name.
func (l *Leadership) Workers() []leader.Worker { return l.leader.Workers() }

// EachWorker yields the connected workers in no particular order. Each is valid only until the next is yielded.
func (l *Leadership) EachWorker() iter.Seq[*leader.Worker] { return l.leader.EachWorker() }

// Worker returns a worker, and whether it is connected. None is connected to a follower.
func (l *Leadership) Worker(name string) (leader.Worker, bool) {
	if l == nil {
		return leader.Worker{}, false
	}
	return l.leader.Worker(name)
}

// LostWorkers returns the workers that were lost recently, the oldest first; none on a follower.
func (l *Leadership) LostWorkers() []leader.LostWorker {
	if l == nil {
		return nil
	}
	return l.leader.LostWorkers(time.Now())
}

// WhyNotReplaced says why nothing replaces a sample of a round that is withdrawn now, or returns "". A follower does
// not know whether the campaign has reached its spending limit.
func (l *Leadership) WhyNotReplaced(s *state.State, campaign string, round int) string {
	switch obstacle := s.ObstacleToReplacing(campaign, round); {
	case obstacle == state.ObstacleClosed:
		return "campaign " + campaign + " is closed"
	case obstacle == state.ObstacleKeptRounds:
		return fmt.Sprintf("campaign %s no longer keeps round %d (keep_rounds)", campaign, round)
	case l != nil && l.leader.OutOfMoney(campaign):
		return "campaign " + campaign + " has reached its spending limit"
	}
	return ""
}

// LoadedGenerators returns the generators that a worker is planned to have in memory, most recently used first.
func (l *Leadership) LoadedGenerators(worker string) []loop.Generator {
	return l.leader.LoadedGenerators(worker)
}

// Throughput returns a campaign's commits per second in the last minute; 0 on a follower.
func (l *Leadership) Throughput(campaign string) float64 {
	if l == nil {
		return 0
	}
	return l.leader.Throughput(campaign, time.Now())
}

// AutoscaleProblem returns the autoscaling problem for some pools, and fills in their current sizes; nil on a follower.
func (l *Leadership) AutoscaleProblem(pools []schedule.Pool, maxWait time.Duration) *schedule.AutoscaleProblem {
	if l == nil {
		return nil
	}
	return l.leader.AutoscaleProblem(pools, maxWait, time.Now())
}
