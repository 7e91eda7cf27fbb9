package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
)

// This file is the leader's side of cluster membership. A node is registered if the replicated state has its metadata,
// and a member if raft's configuration has it. Its instance is the random ID of its data directory, and n.pilot checks
// the nodes' health. Every change of the configuration passes 0 as raft's prevIndex, which makes it unconditional.

// metadata returns this node's metadata for registration.
func (n *Node) metadata() state.Node {
	return state.Node{
		Name:     n.o.Name,
		Instance: n.instance,
		URL:      n.o.URL,
		Address:  n.address(),
		Version:  n.o.MaxVersion,
		Build:    n.o.Build,
	}
}

// registered returns the node of that name in the replicated state.
func (n *Node) registered(name string) (node state.Node, ok bool) {
	n.View(func(s *state.State) { node, ok = s.Node(name) })
	return node, ok
}

// nodes returns all nodes in the replicated state.
func (n *Node) nodes() (all []state.Node) {
	n.View(func(s *state.State) { all = s.Nodes() })
	return all
}

// configuration returns the servers in raft's configuration.
func (n *Node) configuration() ([]raft.Server, error) {
	if !wait.Closed(n.started) { // raft is not running yet
		return nil, fmt.Errorf("members: the node has not started: %w", loop.ErrUnavailable)
	}
	f := n.raft.GetConfiguration()
	if err := n.wait(f); err != nil {
		return nil, fmt.Errorf("members: %w: %w", err, loop.ErrUnavailable)
	}
	return f.Configuration().Servers, nil
}

// memberOf finds a node in raft's configuration.
func memberOf(servers []raft.Server, name string) (raft.Server, bool) {
	return lists.First(servers, func(s raft.Server) bool { return string(s.ID) == name })
}

// Admit registers a node's metadata, and adds a new node as a non-voter, which is promoted once it is stable. It works
// only on the leader, and is idempotent.
func (n *Node) Admit(ctx context.Context, cluster string, node state.Node) error {
	if ownCluster := n.Cluster(); cluster != ownCluster {
		return loop.Conflict("cluster",
			"node %s belongs to cluster %s, but this is cluster %s: name nodes of its own cluster in --join, or start it with an empty --data to join this one",
			node.Name, cluster, ownCluster)
	}

	isPeer := node.Name != n.o.Name // a leader also registers itself
	if isPeer && (node.Address == "" || node.URL == "") {
		return invalid.Errorf("address", "node %s has no client URL or no peer address", node.Name)
	}
	if isPeer && n.address() == "" {
		return loop.Conflict("peer-listen",
			"node %s has no peer listener: start it again with --peer-listen HOST:PORT", n.o.Name)
	}

	servers, err := n.configuration()
	if err != nil {
		return err
	}

	// A node is recorded in two places: the replicated state has its metadata (stored), and raft's configuration has
	// its vote and address (member). The state is updated first.
	stored, isRegistered := n.registered(node.Name)
	metadataChanged := stored != node
	if isPeer && metadataChanged {
		if err := n.checkReachable(ctx, &node); err != nil {
			return err
		}
	}

	member, isMember := memberOf(servers, node.Name)
	if isPeer && isMember && !isRegistered {
		// A node of this name was deregistered, but its removal from raft did not finish. Its replacement has an empty
		// log, and must not inherit its vote.
		removal := n.raft.RemoveServer(member.ID, 0, n.o.ProposeTimeout)
		if err := n.awaitChange("remove "+node.Name, removal); err != nil {
			return err
		}
		isMember = false
	}

	if metadataChanged {
		if err := n.freeAddressInState(ctx, &node); err != nil {
			return err
		}
		if _, err := n.Propose(ctx, state.Command{RegisterNode: &state.RegisterNode{Node: node}}); err != nil {
			return err
		}
	}

	// Raft's configuration needs no change if it already has the node at this address.
	if isMember && (node.Address == "" || node.Address == string(member.Address)) {
		return nil
	}

	return n.addToRaft(&node)
}

// addToRaft adds a node to raft's configuration as a non-voter, or updates its address.
func (n *Node) addToRaft(node *state.Node) error {
	servers, err := n.configuration()
	if err != nil {
		return err
	}
	if err := n.freeAddressInRaft(servers, node.Address, len(servers)); err != nil {
		return err
	}

	n.o.Logger.Info("adding a node or updating its address", "node", node.Name, "address", node.Address)

	// For an existing member this only updates the address, which restarted nodes rely on until a leader is elected.
	return n.awaitChange("add "+node.Name,
		n.raft.AddNonvoter(raft.ServerID(node.Name), raft.ServerAddress(node.Address), 0, n.o.ProposeTimeout))
}

// checkReachable rejects a node that does not respond at its advertised URL. Often the URL is a loopback address and
// leads to this node. A leader that replicated to itself would depose itself, and one that mistook its own health for a
// peer's would promote a voter that never votes.
func (n *Node) checkReachable(ctx context.Context, node *state.Node) error {
	status, err := n.fetchStatus(ctx, node.URL)
	switch {
	case err != nil:
		return fmt.Errorf(
			"node %s advertises %s, but %s cannot reach it there: start it with a --listen or --advertise HOST that the other nodes can reach (%s): %w",
			node.Name, node.URL, n.o.Name, err.Error(), loop.ErrUnavailable)
	case status.Name != node.Name || status.Instance != node.Instance:
		return loop.Conflict("advertise",
			"node %s advertises %s, but that URL leads to node %s when called from %s: start it with a --listen or --advertise HOST that the other nodes can reach",
			node.Name, node.URL, status.Name, n.o.Name)
	}
	return nil
}

// freeAddressInState clears the registered address of any other node that used this node's address before, as happens
// with containers. The state does not allow two nodes at one address. If the other node confirms that it is still
// there, nothing is cleared and the result is nil: the registration that follows then fails with a conflict.
func (n *Node) freeAddressInState(ctx context.Context, node *state.Node) error {
	if node.Address == "" {
		return nil
	}

	for _, other := range n.nodes() {
		if other.Name == node.Name || other.Address != node.Address {
			continue
		}

		status, err := n.fetchStatus(ctx, other.URL)
		isStillThere := err == nil &&
			status.Name == other.Name && status.Instance == other.Instance && status.Address == other.Address
		if isStillThere {
			return nil
		}

		// The other node does not respond, but may still be alive: it responded recently, or this leader has not
		// checked yet. The leader's own registration does not wait for that, because it precedes the term's health
		// checks.
		_, lastContact, _ := n.pilot.lastStatus(other.Name)
		mayBeAlive := !n.pilot.hasReport() || time.Since(lastContact) < stableAfter
		if err != nil && mayBeAlive && node.Name != n.o.Name {
			return fmt.Errorf(
				"node %s recently used %s, which %s now advertises: give the latter its own --peer-listen or --advertise, or wait: %w",
				other.Name, other.Address, node.Name, loop.ErrUnavailable)
		}

		n.o.Logger.Warn("address reassigned to another node; the previous owner will re-register when it restarts",
			"node", node.Name, "address", node.Address, "was", other.Name)
		if current, _ := n.registered(other.Name); current != other {
			return fmt.Errorf("node %s has just changed: %w", other.Name, loop.ErrUnavailable)
		}

		// Register the other node without an address. A conflict means that it was removed in the meantime.
		other.Address = ""
		_, err = n.Propose(ctx, state.Command{RegisterNode: &state.RegisterNode{Node: other}})
		if err != nil && !errors.Is(err, loop.ErrConflict) {
			return err
		}
	}

	return nil
}

// freeAddressInRaft frees an address that a member no longer uses; raft keeps the address that each member joined with,
// and rejects duplicates. A member without a known address gets its name as a placeholder.
//
// Suppose that A has moved from x to y, B from y to z, and C wants x. Freeing x moves A to y, which first needs B moved
// to z. Addresses may form a cycle, so depth bounds the recursion; raft then rejects the duplicate.
func (n *Node) freeAddressInRaft(servers []raft.Server, address string, depth int) error {
	for _, member := range servers {
		stored, known := n.registered(string(member.ID))

		// Do not re-add a node that is being removed.
		hasMovedAway := string(member.Address) == address && stored.Address != address
		if !hasMovedAway || !known {
			continue
		}

		stored.Address = cmp.Or(stored.Address, string(member.ID))
		if depth > 0 {
			if err := n.freeAddressInRaft(servers, stored.Address, depth-1); err != nil {
				return err
			}
		}

		// For an existing member this only updates the address.
		err := n.awaitChange("move "+stored.Name,
			n.raft.AddNonvoter(member.ID, raft.ServerAddress(stored.Address), 0, n.o.ProposeTimeout))
		if err != nil {
			return err
		}
	}

	return nil
}

// awaitChange waits for a raft configuration change or leadership transfer.
func (n *Node) awaitChange(operation string, f raft.Future) error {
	if err := n.wait(f); err != nil {
		return fmt.Errorf("%s: %w: %w", operation, err, loop.ErrUnavailable)
	}
	return nil
}

// Promote makes a non-voter a voter immediately. It rejects a node that does not respond: such a voter would raise the
// quorum without voting, and would block a single-node cluster permanently.
func (n *Node) Promote(ctx context.Context, name string) error {
	servers, err := n.configuration()
	if err != nil {
		return err
	}

	member, ok := memberOf(servers, name)
	if !ok {
		return loop.NotFound("node",
			"no node %q has joined: start it with --join, and it requests admission automatically", name)
	}
	if member.Suffrage == raft.Voter {
		return nil
	}
	if err := n.checkCaughtUp(ctx, name); err != nil {
		return loop.Conflict("node", "%s cannot vote yet: %v; it will be promoted automatically %s",
			name, err, describePromotion(servers))
	}
	return n.awaitChange("add "+name, n.raft.AddVoter(member.ID, member.Address, 0, n.o.ProposeTimeout))
}

// describePromotion describes, for error messages, when non-voters will be promoted.
func describePromotion(servers []raft.Server) string {
	if len(servers) == 2 { // two voters would tolerate no failure, and double the chance of one
		return "when a third node has joined"
	}
	return fmt.Sprintf("when it has been healthy for %v", stableAfter)
}

// checkCaughtUp returns an error if a node is unreachable, is another instance, or lags too far behind to vote or
// lead.
func (n *Node) checkCaughtUp(ctx context.Context, name string) error {
	node, _ := n.registered(name)
	status, err := n.fetchStatus(ctx, node.URL)
	switch {
	case err != nil:
		return fmt.Errorf("it does not answer at %s: %w", node.URL, err)
	case status.Cluster != n.Cluster() || status.Name != name || status.Instance != node.Instance:
		return fmt.Errorf("at %s, instance %s of node %s of cluster %s answers",
			node.URL, status.Instance, status.Name, status.Cluster)
	case status.LastIndex+maxTrailing < n.raft.LastIndex():
		return fmt.Errorf("it has %d of %d entries of the log", status.LastIndex, n.raft.LastIndex())
	}
	return nil
}

// Remove removes a node permanently; it can rejoin only with an empty directory. The removal is rejected if the
// remaining healthy voters would not be a quorum. A leader that is asked to remove itself transfers leadership, and
// leaves the removal to the next leader. If instance is set and another instance now has the name, Remove does nothing.
func (n *Node) Remove(ctx context.Context, name, instance string) error {
	n.removeMu.Lock()
	defer n.removeMu.Unlock()

	servers, err := n.configuration()
	if err != nil {
		return err
	}

	stored, registered := n.registered(name)
	member, isMember := memberOf(servers, name)
	if !isMember && !registered {
		return loop.NotFound("node", "no node is called %q", name)
	}
	if instance != "" && registered && stored.Instance != instance {
		return nil // that instance is gone already
	}
	if isMember && member.Suffrage == raft.Voter {
		if err := n.checkQuorumWithout(servers, name); err != nil {
			return err
		}
	}

	if name == n.o.Name {
		if err := n.Transfer(ctx, ""); err != nil {
			return err
		}
		return fmt.Errorf("remove %s: it was the leader and has transferred leadership: %w", name, loop.ErrUnavailable)
	}

	if registered {
		forget := state.Command{ForgetNode: &state.ForgetNode{Name: name, Instance: stored.Instance}}
		if _, err := n.Propose(ctx, forget); err != nil {
			return err
		}
	}

	if !isMember {
		return nil
	}
	n.o.Logger.Info("removing a node", "node", name)
	return n.awaitChange("remove "+name, n.raft.RemoveServer(member.ID, 0, n.o.ProposeTimeout))
}

// checkQuorumWithout rejects the removal of a voter if the remaining healthy voters would not be a quorum.
func (n *Node) checkQuorumWithout(servers []raft.Server, name string) error {
	if n.o.clustered() && !n.pilot.hasReport() {
		return fmt.Errorf("remove %s: the health of the other nodes is not known yet: %w", name, loop.ErrUnavailable)
	}

	remaining := 0
	healthy := 0
	for _, s := range servers {
		if s.Suffrage == raft.Voter && string(s.ID) != name {
			remaining++
			if string(s.ID) == n.o.Name || n.pilot.healthy(string(s.ID)) {
				healthy++
			}
		}
	}

	switch {
	case remaining == 0 && len(servers) > 1:
		return loop.Conflict("node", "%s is the only node that votes: another does %s, or by hone cluster add",
			name, describePromotion(servers))
	case remaining == 0:
		return loop.Conflict("node", "%s is the cluster's last node: add another node first", name)
	case healthy <= remaining/2:
		return loop.Conflict("node",
			"without %s only %d of %d voters would be healthy, which is not a quorum: bring the others back, or remove them first",
			name, healthy, remaining)
	}
	return nil
}

// Transfer transfers leadership to the named node or, if to is empty, to a voter that responds and is up to date. A
// leader accepts no writes during a transfer, so one that cannot succeed is rejected before it begins.
func (n *Node) Transfer(ctx context.Context, to string) error {
	servers, err := n.configuration()
	if err != nil {
		return err
	}

	if to == "" {
		successor, err := n.findSuccessor(ctx, servers)
		if err != nil {
			return err
		}
		return n.transferTo(successor)
	}

	member, ok := memberOf(servers, to)
	switch {
	case !ok:
		return loop.NotFound("to", "no node is called %q", to)
	case member.Suffrage != raft.Voter:
		return loop.Conflict("to", "%s does not vote yet, and so cannot lead: it does %s, or by hone cluster add %s",
			to, describePromotion(servers), to)
	case to == n.o.Name:
		return nil
	}
	if err := n.checkCaughtUp(ctx, to); err != nil {
		return loop.Conflict("to", "%s cannot lead: %v; %s still leads: wait until %[1]s is healthy, or name another node",
			to, err, n.o.Name)
	}
	return n.transferTo(member)
}

func (n *Node) transferTo(member raft.Server) error {
	transfer := n.raft.LeadershipTransferToServer(member.ID, member.Address)
	return n.awaitChange("transfer leadership to "+string(member.ID), transfer)
}

// findSuccessor returns the first other voter that responds and is up to date. raft's own choice may be a node that is
// down, if nothing was written since.
func (n *Node) findSuccessor(ctx context.Context, servers []raft.Server) (raft.Server, error) {
	voters := lists.Filter(servers, func(s raft.Server) bool {
		return s.Suffrage == raft.Voter && string(s.ID) != n.o.Name
	})
	if len(voters) == 0 {
		return raft.Server{}, loop.Conflict("to", "there is no other voter to take over leadership from %s", n.o.Name)
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type result struct {
		voter raft.Server
		err   error
	}
	results := make(chan result, len(voters))
	for _, voter := range voters {
		go func() { results <- result{voter, n.checkCaughtUp(ctx, string(voter.ID))} }()
	}

	var causes []string
	for range voters {
		r := <-results
		if r.err == nil {
			return r.voter, nil
		}
		causes = append(causes, fmt.Sprintf("%s: %v", r.voter.ID, r.err))
	}
	return raft.Server{}, loop.Conflict("to", "no other voter can take over leadership from %s (%s)",
		n.o.Name, strings.Join(causes, "; "))
}

// Leader returns the leader as far as this node knows, possibly itself; ok is false if it knows of none.
func (n *Node) Leader() (leader state.Node, ok bool) {
	if !wait.Closed(n.started) {
		return state.Node{}, false
	}
	_, id := n.raft.LeaderWithID()
	if id == "" {
		return state.Node{}, false
	}
	return n.registered(string(id))
}

// Self returns this node's own status.
func (n *Node) Self() api.Node {
	self := n.metadata()
	out := api.Node{
		Name:          self.Name,
		Instance:      self.Instance,
		Cluster:       n.Cluster(),
		URL:           self.URL,
		Address:       self.Address,
		Role:          "starting",
		Version:       self.Version,
		Build:         self.Build,
		ContactMillis: -1, // no contact with a leader yet
	}
	n.View(func(s *state.State) { out.Sequence = s.Sequence() })
	out.Checkpoint = n.machine.checkpoint()
	_, skew := n.clock.read()
	out.ClockOff = skew != nil
	if !wait.Closed(n.started) {
		return out
	}

	switch n.raft.State() {
	case raft.Leader:
		out.Role = "leader"
		out.ContactMillis = 0
	case raft.Shutdown:
		out.Role = "stopped"
	default:
		out.Role = "follower"
		if last := n.raft.LastContact(); !last.IsZero() {
			out.ContactMillis = time.Since(last).Milliseconds()
		}
	}

	_, leader := n.raft.LeaderWithID()
	out.Leader = string(leader)
	out.Term = n.raft.CurrentTerm()
	out.LastIndex = n.raft.LastIndex()
	out.Applied = n.raft.AppliedIndex()
	out.LastTerm = n.lastTerm()
	return out
}
