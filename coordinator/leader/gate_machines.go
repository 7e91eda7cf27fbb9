package leader

import (
	"slices"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/internal/fault"
	"hone/internal/lists"
	"hone/loop"
)

// A gate machine is a remote process that runs gates for the server. If it gives a wrong verdict it is held: it gets no
// more batches, and the samples that it has passed since it was last known to work are withdrawn (C29).

// GatesChanged updates the files that each gate requires of a sample (Options.Members), and reconsiders backpressure,
// leasing and ETAs, after gate machines have joined or left.
func (l *Leader) GatesChanged(s *state.State, members map[string][]string) {
	l.options.Members = members
	l.outlook = nil
	l.wants.Dispatch = true
	for _, name := range lists.SortedKeys(l.campaignInfos) {
		if info := l.campaignInfos[name]; len(info.open) > 0 {
			l.throttle(s, info)
			l.updateLeasing(s, name)
		}
	}
}

// missingGate explains why neither the server nor a machine can judge a campaign's samples now, or is empty.
func (l *Leader) missingGate(s *state.State, campaign string) string {
	return l.gateMachines(s, campaign, l.generatorOf(campaign)).Missing
}

// gateMachines describes the machines that have a campaign's gates.
func (l *Leader) gateMachines(s *state.State, campaign, generator string) loop.GateCapacity {
	if l.options.Gates.Capacity == nil {
		return loop.GateCapacity{}
	}
	gates, _ := s.Gates(campaign)
	return l.options.Gates.Capacity(gates, generator)
}

// GateQueues returns the gate queue of every campaign that has one, or is running and has open samples.
func (l *Leader) GateQueues(s *state.State) (queues []loop.GateQueue) {
	for _, name := range lists.SortedKeys(l.campaignInfos) {
		info := l.campaignInfos[name]
		if info.queued > 0 || (len(info.open) > 0 && !isStopped(s, name)) {
			gates, _ := s.Gates(name)
			queues = append(queues, loop.GateQueue{
				Gates:     gates,
				Generator: info.campaign.Generator,
				Samples:   info.queued,
			})
		}
	}
	return queues
}

// JudgeHeld reports whether the gate machine that judged the delivery is held. Its verdicts must then be discarded, so
// that its rejections cost no attempt (C29).
func (d *Delivery) JudgeHeld(s *state.State) bool {
	// One judge decides a whole delivery, so any of its verdicts names it. The server as a judge has no name.
	machine := ""
	if len(d.Judged.Samples) > 0 {
		machine = d.Judged.Samples[0].Judge
	} else if len(d.Judged.Rejected) > 0 {
		machine = d.Judged.Rejected[0].Judge
	}

	if machine == "" {
		return false
	}
	_, held := s.GateHold(machine)
	return held
}

// HoldGateMachine returns the command that holds a gate machine until a user releases it.
func HoldGateMachine(name, gate, reason string, since time.Time) *state.HoldWorker {
	return &state.HoldWorker{
		Worker: name,
		Gate:   gate,
		Since:  since.UnixMicro(),
		Until:  state.Indefinitely,
		Reason: strings.ToValidUTF8(reason, ""),
	}
}

// withdrawalWindow is how long after a gate machine's release a new leader still checks that its samples were
// withdrawn.
const withdrawalWindow = 7 * 24 * time.Hour

// GateHolds returns the holds of gate machines whose samples may remain to be withdrawn: those committed from a hold's
// Since until its Until.
func GateHolds(s *state.State) []state.Hold {
	if fault.Planted("keep what a held gate machine passed") {
		return nil
	}
	return slices.DeleteFunc(s.Holds(), func(h state.Hold) bool {
		return h.Gate == "" || h.Until < s.Time()-withdrawalWindow.Microseconds()
	})
}

// WithdrawPassed returns the command that withdraws samples that a held gate machine passed.
func WithdrawPassed(h state.Hold, rows []loop.KeptSample) *state.Revoke {
	c := &state.Revoke{
		Author: state.SystemAuthor,
		Reason: "gate machine " + h.Worker + " is held: " + h.Reason,
		Revise: true,
	}
	for i := range rows {
		c.Samples = append(c.Samples, state.NewRevokedSample(&rows[i]))
	}
	return c
}
