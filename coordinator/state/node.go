package state

import (
	"slices"

	"hone/internal/lists"
	"hone/loop/sample"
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
	case !sample.ValidName(n.Name):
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

// Tenure is a period in which one leader writes to the lake. Its random ID distinguishes histories that began as copies
// of one data directory (C18). The leader keeps a mark in the lake, with its tenure and position. A state that does not
// include a mark (see [State.Includes]) is of another history than the lake.
//
// For example, a directory is copied at position 100 of tenure A, and the original goes on to mark (A, 150). The copy
// begins tenure B at 100, so its A ends at 100, and it does not include the mark.
type Tenure struct {
	ID string `cbor:"1,keyasint"`
	// Start is the [State.Position] at which it began, and the previous tenure ended.
	Start uint64 `cbor:"2,keyasint"`
}

// BeginTenure starts a [Tenure]. Result: TenureBegun.
type BeginTenure struct {
	ID string `cbor:"1,keyasint"`
}

// TenureBegun is the result of BeginTenure.
type TenureBegun struct{ Tenure }

func (TenureBegun) event() {}

// tenuresKept bounds the tenures in the state. A leader removes the marks of earlier ones from the lake.
const tenuresKept = 1000

// beginTenure appends a tenure, and drops the oldest beyond tenuresKept. A repeated command returns the same tenure.
func (s *State) beginTenure(c *BeginTenure) Event {
	if i := s.tenureIndex(c.ID); i >= 0 {
		return TenureBegun{s.tenures[i]}
	}

	tenure := Tenure{ID: c.ID, Start: s.Position()}
	recent := s.tenures[max(0, len(s.tenures)+1-tenuresKept):]
	s.tenures = append(slices.Clip(recent), tenure)
	return TenureBegun{tenure}
}

func (s *State) tenureIndex(id string) int {
	return slices.IndexFunc(s.tenures, func(t Tenure) bool { return t.ID == id })
}

// Position grows with every change of the catalogue and every dataset version.
func (s *State) Position() uint64 { return s.sequence + uint64(s.PublishedVersions()) }

// TenurePosition returns the last position of a tenure in this history, and whether the history has the tenure.
func (s *State) TenurePosition(id string) (position uint64, known bool) {
	// A tenure ends where the next starts, and the latest extends to the present. An unknown one has no valid position.
	i := s.tenureIndex(id)
	if i+1 < len(s.tenures) {
		return s.tenures[i+1].Start, i >= 0
	}
	return s.Position(), i >= 0
}

// Includes reports whether this history has all changes that a tenure made up to a position.
func (s *State) Includes(tenure string, position uint64) bool {
	last, known := s.TenurePosition(tenure)
	return known && position <= last
}

// HasTenures reports whether any tenure has begun.
func (s *State) HasTenures() bool { return len(s.tenures) > 0 }
