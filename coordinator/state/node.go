package state

import (
	"slices"

	"hone/internal/lists"
	"hone/loop"
)

// Node is the self-reported metadata of a cluster member.
type Node struct {
	Name string `cbor:"1,keyasint"`
	// Instance is a random ID, generated when the node's data directory is created. It distinguishes a restarted node
	// from another node that claims the same name.
	Instance string `cbor:"2,keyasint"`
	// URL is the base of the node's HTTP API, without a trailing slash. Address is its peer address, HOST:PORT; a
	// single-node cluster may have none.
	URL     string `cbor:"3,keyasint,omitempty"`
	Address string `cbor:"4,keyasint,omitempty"`
	// Version is the latest encoding version that the node supports (C25); Build is the program's version.
	Version int    `cbor:"5,keyasint,omitempty"`
	Build   string `cbor:"6,keyasint,omitempty"`
}

const (
	// maxNodeText bounds each string of a node's metadata, in bytes.
	maxNodeText = 1024
	// maxForgotten is the number of removed nodes that are remembered.
	maxForgotten = 256
)

func (n *Node) check() *Refused {
	switch {
	case !loop.ValidName(n.Name):
		return refused(Invalid, "node", "%q is not a node's name", n.Name).
			remedy("a letter, then up to 62 letters, digits, '_', '.' or '-'")
	case n.Instance == "":
		return refused(Invalid, "instance", "node %s does not say which instance it is", n.Name)
	case n.Version < 1:
		return refused(Invalid, "version", "node %s understands encoding version %d; there is none below 1",
			n.Name, n.Version)
	case max(len(n.Instance), len(n.URL), len(n.Address), len(n.Build)) > maxNodeText:
		return refused(Invalid, "node", "what node %s says of itself has more than %d bytes", n.Name, maxNodeText)
	}
	return nil
}

// registerNode stores a node's metadata. A name belongs to the first instance that registers it, until that instance is
// forgotten.
func (s *State) registerNode(c *RegisterNode) Event {
	n := c.Node
	if r := n.check(); r != nil {
		return *r
	}
	if slices.Contains(s.removedInstances, n.Instance) {
		return *refused(Conflict, "node", "node %s was removed from the cluster", n.Name).
			remedy("start it with an empty --data, and it joins as a new one")
	}

	if n.Version < s.version {
		return *refused(Conflict, "version", "node %s understands encoding version %d, but the cluster has version %d",
			n.Name, n.Version, s.version).
			remedy("start it with a build as new as the others'")
	}

	existing, ok := s.nodes[n.Name]
	if ok && existing.Instance != n.Instance {
		return *refused(Conflict, "node", "another node is called %s, at %s", n.Name, existing.Address).
			remedy("choose another --node; if that node lost its disk or is gone for good, first: hone cluster remove " + n.Name)
	}

	for _, other := range s.Nodes() {
		if other.Name != n.Name && n.Address != "" && other.Address == n.Address {
			return *refused(Conflict, "address", "node %s is reached at %s already", other.Name, n.Address).
				remedy("give each node a --peer-listen of its own")
		}
	}

	s.beginWrite()
	s.nodes[n.Name] = n
	return NodeRegistered{Node: n, Changed: existing != n}
}

// forgetNode deregisters a node and bans its instance from rejoining. It does nothing if the name is unknown or belongs
// to another instance.
func (s *State) forgetNode(c *ForgetNode) Event {
	existing, ok := s.nodes[c.Name]
	if !ok || existing.Instance != c.Instance {
		return NodeForgotten{Name: c.Name}
	}
	delete(s.nodes, c.Name)

	// Remember the instance, because the removed node may keep running behind a partition and reconnect much later. The
	// slice's capacity is clipped so that append copies it: a snapshot may share it.
	recent := s.removedInstances[max(0, len(s.removedInstances)+1-maxForgotten):]
	s.removedInstances = append(slices.Clip(recent), c.Instance)
	return NodeForgotten{Name: c.Name, Forgotten: true}
}

// ResetCluster turns s into the state of a new cluster without nodes. The caller must pass a lake epoch later than any
// that the old cluster may have closed since, because the old cluster may still delete garbage of those epochs (C18).
func (s *State) ResetCluster(cluster string, epoch uint64) {
	s.cluster = cluster
	s.nodes = map[string]Node{}
	s.removedInstances = nil
	s.epoch = max(s.epoch+1, epoch)
}

// Nodes returns the registered cluster members, sorted by name.
func (s *State) Nodes() []Node {
	return lists.Map(lists.SortedKeys(s.nodes), func(name string) Node { return s.nodes[name] })
}

// Node returns the metadata of a registered node.
func (s *State) Node(name string) (Node, bool) {
	n, ok := s.nodes[name]
	return n, ok
}
