package replica

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/wait"
)

// pilot implements raft-autopilot's ApplicationIntegration. On the leader it monitors the nodes' health, promotes
// stable non-voters to voters, and removes dead nodes.
type pilot struct {
	n *Node

	mu sync.Mutex
	// termCtx ends with this node's leadership.
	termCtx context.Context
	// report is autopilot's latest state; nil unless this node is the leader.
	report *autopilot.State
	// lastContact is when each node last responded in this term.
	lastContact map[raft.ServerID]contact
	// statuses has the status that each node last reported.
	statuses map[raft.ServerID]api.Node
}

// contact is when an instance of a node last responded. An instance is the random ID of a node's data directory, so a
// node that is replaced keeps its name but has a new instance, which starts with a fresh timer.
type contact struct {
	instance string
	at       time.Time
}

// Health check settings.
const (
	healthCheckInterval = time.Second
	// stableAfter is how long a non-voter must be healthy before it is promoted.
	stableAfter = 10 * time.Second
	// A healthy node has heard from the leader within maxContact, and is at most maxTrailing log entries behind.
	maxContact  = 5 * time.Second
	maxTrailing = 4096
	// minVoters is the number of voters below which dead nodes are not removed.
	minVoters = 3
)

func newPilot(n *Node) *pilot { return &pilot{n: n} }

// start runs autopilot until stop is called; stop waits for it to end.
func (p *pilot) start(ctx context.Context) (stop func()) {
	if !p.n.o.clustered() {
		return func() {}
	}

	p.mu.Lock()
	p.termCtx = ctx
	p.lastContact = map[raft.ServerID]contact{}
	p.statuses = map[raft.ServerID]api.Node{}
	p.mu.Unlock()

	runner := autopilot.New(p.n.raft, p,
		autopilot.WithLogger(newRaftLogger(p.n.o.Logger)),
		autopilot.WithUpdateInterval(healthCheckInterval),
		autopilot.WithReconcileInterval(2*healthCheckInterval),
		autopilot.WithPromoter(promoter{autopilot.DefaultPromoter()}))

	// The first health check queries all nodes, and must not delay the term.
	started := make(chan struct{})
	go func() {
		defer close(started)
		runner.Start(ctx)
	}()

	return func() {
		// Autopilot waits on raft without a timeout of its own.
		stopped := make(chan struct{})
		go func() {
			defer close(stopped)
			<-started
			<-runner.Stop()
		}()
		wait.Within(p.n.o.ProposeTimeout, stopped)

		p.mu.Lock()
		p.report = nil
		p.mu.Unlock()
	}
}

// healthy reports whether this leader considers a node healthy.
func (p *pilot) healthy(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.report == nil {
		return false
	}
	s := p.report.Servers[raft.ServerID(name)]
	return s != nil && s.Health.Healthy
}

// hasReport reports whether this leader has completed a health check.
func (p *pilot) hasReport() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.report != nil
}

// lastStatus returns a node's last reported status and when it last responded.
func (p *pilot) lastStatus(name string) (api.Node, time.Time, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	status, ok := p.statuses[raft.ServerID(name)]
	return status, p.lastContact[raft.ServerID(name)].at, ok
}

// SilentNodes returns, for each member that has not responded to this leader for maxContact, when it last did, or when
// the term began. A follower monitors no node.
func (n *Node) SilentNodes() map[string]time.Time {
	servers, err := n.configuration()
	if err != nil || !n.Leading() {
		return nil
	}

	n.pilot.mu.Lock()
	defer n.pilot.mu.Unlock()

	silent := map[string]time.Time{}
	for _, server := range servers {
		last, monitored := n.pilot.lastContact[server.ID]
		if monitored && string(server.ID) != n.o.Name && time.Since(last.at) >= maxContact {
			silent[string(server.ID)] = last.at
		}
	}
	return silent
}

// AutopilotConfig returns the health thresholds.
func (p *pilot) AutopilotConfig() *autopilot.Config {
	return &autopilot.Config{
		CleanupDeadServers:      p.n.o.DeadAfter > 0,
		LastContactThreshold:    maxContact,
		MaxTrailingLogs:         maxTrailing,
		MinQuorum:               minVoters,
		ServerStabilizationTime: stableAfter,
	}
}

// NotifyState stores autopilot's latest state.
func (p *pilot) NotifyState(s *autopilot.State) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report = s
}

// KnownServers returns the cluster members with their registered metadata and liveness.
func (p *pilot) KnownServers() map[raft.ServerID]*autopilot.Server {
	servers, err := p.n.configuration()
	if err != nil {
		return nil
	}

	known := make(map[raft.ServerID]*autopilot.Server)
	instances := make(map[raft.ServerID]string)
	p.n.View(func(s *state.State) {
		for _, member := range servers {
			node, _ := s.Node(string(member.ID))
			instances[member.ID] = node.Instance
			known[member.ID] = &autopilot.Server{
				ID:          member.ID,
				Name:        string(member.ID),
				Address:     member.Address,
				Version:     node.Build,
				RaftVersion: 3, // of hashicorp/raft's protocol
				IsLeader:    string(member.ID) == p.n.o.Name,
				NodeType:    autopilot.NodeVoter,
			}
		}
	})

	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	for id, server := range known {
		last, ok := p.lastContact[id]

		// The node is seen for the first time in this term, or a new instance has registered under its name.
		if instance := instances[id]; !ok || (instance != "" && instance != last.instance) {
			last = contact{instance, now} // its timer starts with the term, or when it joins
			p.lastContact[id] = last
		}

		switch silence := now.Sub(last.at); { // a DeadAfter of 0 disables the removal of nodes
		case p.n.o.DeadAfter > 0 && silence >= p.n.o.DeadAfter:
			server.NodeStatus = autopilot.NodeFailed
		case silence >= maxContact:
			server.NodeStatus = autopilot.NodeUnknown // unhealthy, but not removed
		default:
			server.NodeStatus = autopilot.NodeAlive
		}
	}

	return known
}

// FetchServerStats asks every node for its replication progress. Autopilot ends ctx after half of healthCheckInterval,
// so the requests outlive it, and the next call reports the responses of slower nodes.
func (p *pilot) FetchServerStats(
	ctx context.Context, servers map[raft.ServerID]*autopilot.Server,
) map[raft.ServerID]*autopilot.ServerStats {
	known := make(map[raft.ServerID]state.Node, len(servers))
	p.n.View(func(s *state.State) {
		for id := range servers {
			known[id], _ = s.Node(string(id))
		}
	})

	p.mu.Lock()
	termCtx := p.termCtx
	p.mu.Unlock()

	// Ask all nodes concurrently. Each response is recorded when it arrives, even after this call has returned.
	var wg sync.WaitGroup
	for id := range servers {
		wg.Go(func() {
			status := p.n.Self()
			if string(id) != p.n.o.Name {
				var err error
				status, err = p.n.fetchStatus(termCtx, known[id].URL)

				// Ignore a replacement instance that has not been admitted yet.
				if err != nil || status.Cluster != p.n.Cluster() || status.Name != string(id) ||
					status.Instance != known[id].Instance {
					return
				}
			}

			p.mu.Lock()
			p.lastContact[id] = contact{status.Instance, time.Now()}
			p.statuses[id] = status
			p.mu.Unlock()
		})
	}

	// Wait until all nodes have responded, or autopilot ends ctx.
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		wg.Wait()
	}()
	<-ctx.Done()

	// Report each node's latest status, unless that is from an instance that has been replaced.
	stats := make(map[raft.ServerID]*autopilot.ServerStats)
	for id := range servers {
		if status, _, ok := p.lastStatus(string(id)); ok && status.Instance == known[id].Instance {
			stats[id] = statsOf(status)
		}
	}
	return stats
}

// statsOf converts a node's status. A negative contact time means that the node has never heard from a leader.
func statsOf(n api.Node) *autopilot.ServerStats {
	contact := time.Duration(n.ContactMillis) * time.Millisecond
	if n.ContactMillis < 0 {
		contact = -1
	}
	return &autopilot.ServerStats{LastContact: contact, LastTerm: n.LastTerm, LastIndex: n.LastIndex}
}

// promoter prevents the removal of nodes that are only temporarily unreachable. Autopilot treats every node that is not
// alive as failed, and every node missing from KnownServers, as after a raft error, as stale.
type promoter struct{ autopilot.Promoter }

// CalculatePromotionsAndDemotions promotes the second and third nodes together. With two voters the loss of either
// loses quorum, which is worse than with one.
func (k promoter) CalculatePromotionsAndDemotions(c *autopilot.Config, s *autopilot.State) autopilot.RaftChanges {
	changes := k.Promoter.CalculatePromotionsAndDemotions(c, s)
	if len(s.Voters) == 1 && len(changes.Promotions) == 1 {
		changes.Promotions = nil
	}
	return changes
}

// FilterFailedServerRemovals allows only the removal of nodes that have been silent for DeadAfter.
func (promoter) FilterFailedServerRemovals(
	_ *autopilot.Config, _ *autopilot.State, f *autopilot.FailedServers,
) *autopilot.FailedServers {
	notFailed := func(s *autopilot.Server) bool { return s.NodeStatus != autopilot.NodeFailed }
	return &autopilot.FailedServers{
		FailedVoters:    slices.DeleteFunc(f.FailedVoters, notFailed),
		FailedNonVoters: slices.DeleteFunc(f.FailedNonVoters, notFailed),
	}
}

// RemoveFailedServer removes a node that has been unreachable for longer than DeadAfter.
func (p *pilot) RemoveFailedServer(s *autopilot.Server) {
	p.n.o.Logger.Warn("removing a node that has been unreachable for too long",
		"node", s.Name, "after", p.n.o.DeadAfter)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), p.n.o.ProposeTimeout)
		defer cancel()
		if err := p.n.Remove(ctx, s.Name, ""); err != nil && !errors.Is(err, context.Canceled) {
			p.n.o.Logger.Warn("cannot remove the node; will retry", "node", s.Name, "error", err)
		}
	}()
}

// lastTerm returns the term of the last log entry.
func (n *Node) lastTerm() uint64 {
	term, _ := strconv.ParseUint(n.raft.Stats()["last_log_term"], 10, 64)
	return term
}
