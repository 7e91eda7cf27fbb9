package gatepool

import (
	"time"

	"hone/coordinator/gate/gatepool/audit"
)

// This file keeps the status of a machine. Two functions write it: hold sets it before the leader has recorded the
// hold, and refresh copies it from the leader. So a status that refresh has read may predate a hold, and would undo it.
// refresh therefore discards what it has read if a hold overlapped the read, which one of two counters shows:
//
//	the hold is still being recorded   Pool.pendingHolds of the machine is not 0
//	it was recorded meanwhile          Pool.finishedHolds has grown

// Statuses that the leader gives a machine. It may also be "draining". Only an active machine gets batches.
const (
	statusActive = ""
	statusHeld   = "held" // cordoned: its results do not count
)

// hold stops using a machine at once, and returns when the hold is durable or the term has ended.
func (p *Pool) hold(s *session, f audit.Finding) {
	p.mu.Lock()
	newlyHeld := s.status != statusHeld
	s.status = statusHeld
	s.reason = f.Reason
	p.pendingHolds[s.Name]++
	p.mu.Unlock()

	p.auditor.Forget(s.Name)
	p.o.Leader.GatesChanged()
	err := p.o.Leader.HoldGateMachine(s.Name, f.Gate, f.Reason, f.Since)

	p.mu.Lock()
	p.pendingHolds[s.Name]--
	if p.pendingHolds[s.Name] == 0 {
		delete(p.pendingHolds, s.Name)
	}
	p.finishedHolds++
	p.mu.Unlock()

	if err != nil {
		p.o.Logger.Error("cannot record the hold of a gate machine; the next leader audits it as a new one",
			"machine", s.Name, "why", f.Reason, "error", err)
	} else if newlyHeld {
		p.o.Logger.Warn("gate machine held: the samples that it passed are withdrawn",
			"machine", s.Name, "why", f.Reason,
			"since", f.Since.UTC().Format(time.RFC3339), "remedy", "repair it, then: hone worker release "+s.Name)
		s.notifyStatus(statusHeld, f.Reason)
	}
}

// refresh rereads a machine's status, which operators and other leaders may have changed.
func (p *Pool) refresh(s *session) {
	p.mu.Lock()
	name := s.Name
	process := s.Process
	holdsBefore := p.finishedHolds
	p.mu.Unlock()

	if name == "" { // before its hello
		return
	}

	status, reason := p.o.Leader.GateMachineStatus(name, process)

	p.mu.Lock()
	holdOverlapped := p.pendingHolds[name] != 0 || p.finishedHolds != holdsBefore
	changed := status != s.status && !holdOverlapped
	if changed {
		s.status = status
		s.reason = reason
	}
	p.mu.Unlock()

	if changed {
		if status != statusActive {
			s.notifyStatus(status, reason)
		}
		p.o.Leader.GatesChanged()
	}
}
