package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/wait"
	"hone/loop"
)

// A node is a member of its cluster in two places: the replicated state has its registration (name, addresses and
// supported encoding version), and raft's configuration has its vote. This file is the node's side of keeping both
// current: it sends join requests over HTTP, which the leader handles in [Node.Admit].

// PeerAPI is a client of the other nodes' HTTP APIs, addressed by URL. It fetches their status and sends join requests.
type PeerAPI interface {
	Node(ctx context.Context, url string) (api.Node, error)
	Join(ctx context.Context, url string, j api.Join) error
}

type httpPeerAPI struct{}

// peerRequestTimeout bounds a request to another node.
const peerRequestTimeout = 2 * time.Second

func (httpPeerAPI) client(url string) *api.Client {
	c := api.New(url)
	c.Patience = 0 // no retries: the callers have their own
	return c
}

func (h httpPeerAPI) Node(ctx context.Context, url string) (api.Node, error) {
	return h.client(url).Node(ctx)
}

func (h httpPeerAPI) Join(ctx context.Context, url string, j api.Join) error {
	_, err := h.client(url).Join(ctx, j)
	return err
}

// fetchStatus returns the status of the node at url, and waits for it no longer than peerRequestTimeout.
func (n *Node) fetchStatus(ctx context.Context, url string) (api.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, peerRequestTimeout)
	defer cancel()
	return n.o.Hooks.PeerAPI.Node(ctx, url)
}

// announceInterval is how often a node checks that its registration is up to date.
const announceInterval = time.Second

// leaderSilenceLimit is how long a node goes without contact from a leader before it checks whether it was removed.
const leaderSilenceLimit = 5 * time.Second

// announce keeps this node's registration up to date: its addresses and supported encoding version. An unregistered
// node joins the cluster this way.
func (n *Node) announce(ctx context.Context) error {
	tick := time.NewTicker(announceInterval)
	defer tick.Stop()

	lastLogged := ""
	for {
		const skipOtherClusters = true
		err := n.register(ctx, skipOtherClusters)
		if errors.Is(err, loop.ErrConflict) {
			return fmt.Errorf("join: %w", err)
		}
		if err != nil && ctx.Err() == nil && err.Error() != lastLogged {
			lastLogged = err.Error()
			n.o.Logger.Warn("this node is not registered with the cluster yet", "error", err)
		}
		if !wait.For(ctx, tick.C) {
			return context.Cause(ctx)
		}
	}
}

// awaitAdmission blocks until the cluster has admitted a node with an empty log, and must run before raft starts.
// Otherwise raft would vote and acknowledge entries in place of an earlier node of the same name, whose votes and
// acknowledgements were lost with its disk.
func (n *Node) awaitAdmission(ctx context.Context) error {
	tick := time.NewTicker(announceInterval)
	defer tick.Stop()

	if len(n.o.Join) == 0 {
		return loop.Conflict("join", "node %s joins cluster %s, and has heard nothing of it yet: start it with --join",
			n.o.Name, n.Cluster())
	}

	lastLogged := ""
	for {
		const skipOtherClusters = false
		err := n.register(ctx, skipOtherClusters)
		if err == nil {
			return nil
		}
		if errors.Is(err, loop.ErrConflict) {
			return fmt.Errorf("join: %w", err)
		}
		if ctx.Err() == nil && err.Error() != lastLogged {
			lastLogged = err.Error()
			n.o.Logger.Warn("the cluster has not admitted this node yet", "error", err)
		}
		if !wait.For(ctx, tick.C) {
			return context.Cause(ctx)
		}
	}
}

// register sends this node's metadata to the leader, unless it is already registered. If skipOtherClusters is false, a
// node of another cluster in --join causes a conflict.
//
// awaitAdmission calls it before raft starts. The state is then empty, so no registration is stored, and --join is not
// empty. On a node with a peer listener, only an accepted request can then return nil.
func (n *Node) register(ctx context.Context, skipOtherClusters bool) error {
	self := n.metadata()
	var stored state.Node
	var peerURLs []string
	n.View(func(s *state.State) {
		stored, _ = s.Node(self.Name)
		for _, other := range s.Nodes() {
			if other.Name != self.Name && other.URL != "" {
				peerURLs = append(peerURLs, other.URL)
			}
		}
	})

	isRegistered := stored == self
	switch {
	case n.Leading():
		// A new leader registers itself before it starts serving, so it is not done here. If nodes have swapped
		// addresses, another node's concurrent admission may then overwrite the leader's address in the configuration.
		if stored.Name != "" && n.configurationHasStaleAddress(self.Address) {
			return n.Admit(ctx, n.Cluster(), self)
		}
		return nil
	case isRegistered && // so raft is running
		time.Since(n.raft.LastContact()) < leaderSilenceLimit &&
		!n.configurationHasStaleAddress(self.Address):
		return nil // a leader still sends heartbeats, so this node has not been removed
	case !n.o.clustered():
		return nil // a single node is about to become leader
	}

	// Ask the leader, the nodes in --join and the known peers once each, until one accepts or reports a conflict.
	urls := slices.Concat(n.o.Join, peerURLs)
	if leader, ok := n.Leader(); ok && leader.URL != "" {
		urls = slices.Insert(urls, 0, leader.URL)
	}

	var problems []string
	for i, url := range urls {
		if slices.Contains(urls[:i], url) {
			continue
		}

		err := n.requestJoin(ctx, url, &self)
		rejection, _ := invalid.As(err)
		isOtherCluster := rejection != nil && rejection.Field == "cluster"
		skip := skipOtherClusters && isOtherCluster
		if err == nil || (errors.Is(err, loop.ErrConflict) && !skip) {
			return err
		}
		problems = append(problems, fmt.Sprintf("%s: %v", url, err))
	}

	n.discoverPeers(ctx, urls)
	if len(urls) == 0 || isRegistered {
		return nil
	}
	return errors.New(strings.Join(problems, "; "))
}

// requestJoin asks the node at url to have this node admitted.
func (n *Node) requestJoin(ctx context.Context, url string, self *state.Node) error {
	ctx, cancel := context.WithTimeout(ctx, peerRequestTimeout)
	defer cancel()
	return n.o.Hooks.PeerAPI.Join(ctx, url, api.Join{
		Cluster: n.Cluster(),
		Node: api.Node{
			Name:     self.Name,
			Instance: self.Instance,
			URL:      self.URL,
			Address:  self.Address,
			Version:  self.Version,
			Build:    self.Build,
		},
	})
}

// configurationHasStaleAddress reports whether raft's configuration is known to have this node at another address.
func (n *Node) configurationHasStaleAddress(address string) bool {
	servers, err := n.configuration()
	if err != nil || address == "" {
		return false
	}
	member, ok := memberOf(servers, n.o.Name)
	return ok && string(member.Address) != address
}

// discoverPeers asks other nodes for their peer addresses while there is no leader. If a majority has moved at once,
// the addresses in raft's configuration are unreachable, and only a leader could update them.
func (n *Node) discoverPeers(ctx context.Context, urls []string) {
	for _, url := range urls {
		status, err := n.fetchStatus(ctx, url)
		if err == nil && status.Cluster == n.Cluster() && status.Name != n.o.Name && status.Address != "" {
			n.discovered.Store(status.Name, discoveredAddress{status.Address, time.Now()})
		}
	}
}

// discoveredAddress is a peer address found by discoverPeers. It is valid for discoveryTTL, long enough for all nodes
// to re-register with a new leader.
type discoveredAddress struct {
	address string
	at      time.Time
}

const discoveryTTL = 10 * time.Second
