package replica

import (
	"time"

	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
)

// Members returns this node's view of the cluster's membership and health.
func (n *Node) Members() (api.Cluster, error) {
	servers, err := n.configuration()
	if err != nil {
		return api.Cluster{}, err
	}

	self := n.Self()
	out := api.Cluster{
		ID:       self.Cluster,
		Leader:   self.Leader,
		Term:     self.Term,
		Sequence: self.Sequence,
		Version:  n.EncodingVersion(),
		Members:  []api.Member{},
	}

	nodes := n.nodes()
	voters := 0
	healthy := 0
	for _, s := range servers {
		name := string(s.ID)
		m := api.Member{Name: name, Role: "voter", Address: string(s.Address), ContactMillis: -1}
		node, ok := lists.First(nodes, func(other state.Node) bool { return other.Name == name })
		if ok {
			m.Instance = node.Instance
			m.URL = node.URL
			m.Address = node.Address
			m.Version = node.Version
			m.Build = node.Build
		} else {
			m.Role = "forgotten"
		}

		switch {
		case name == self.Leader:
			m.Role = "leader"
		case s.Suffrage != raft.Voter:
			m.Role = "joining"
		}

		if status, last, ok := n.pilot.lastStatus(name); ok {
			m.LastIndex = status.LastIndex
			m.ContactMillis = status.ContactMillis
			m.SilentMillis = time.Since(last).Milliseconds()
		}

		m.Healthy = n.pilot.healthy(name)
		if name == n.o.Name {
			m.LastIndex = self.LastIndex
			m.ContactMillis = self.ContactMillis
			m.SilentMillis = 0
			m.Healthy = m.Healthy || self.Role == "leader"
		}

		if s.Suffrage == raft.Voter {
			voters++
			if m.Healthy {
				healthy++
			}
		}
		out.Members = append(out.Members, m)
	}

	if n.pilot.hasReport() {
		out.Tolerate = max(0, healthy-(voters/2+1))
	}
	lists.SortBy(out.Members, func(m api.Member) string { return m.Name })
	return out, nil
}
