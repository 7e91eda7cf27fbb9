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
	for _, server := range servers {
		// raft's configuration lists the members, and the state has their metadata. A member without metadata is being
		// removed.
		name := string(server.ID)
		member := api.Member{Name: name, Role: "voter", Address: string(server.Address), ContactMillis: -1}
		node, ok := lists.First(nodes, func(other state.Node) bool { return other.Name == name })
		if ok {
			member.Instance = node.Instance
			member.URL = node.URL
			member.Address = node.Address
			member.Version = node.Version
			member.Build = node.Build
		} else {
			member.Role = "forgotten"
		}

		switch {
		case name == self.Leader:
			member.Role = "leader"
		case server.Suffrage != raft.Voter:
			member.Role = "joining"
		}

		// Only a leader monitors the other nodes. Every node knows its own progress.
		if status, last, ok := n.pilot.lastStatus(name); ok {
			member.LastIndex = status.LastIndex
			member.ContactMillis = status.ContactMillis
			member.SilentMillis = time.Since(last).Milliseconds()
		}

		member.Healthy = n.pilot.healthy(name)
		if name == n.o.Name {
			member.LastIndex = self.LastIndex
			member.ContactMillis = self.ContactMillis
			member.SilentMillis = 0
			member.Healthy = member.Healthy || self.Role == "leader"
		}

		if server.Suffrage == raft.Voter {
			voters++
			if member.Healthy {
				healthy++
			}
		}
		out.Members = append(out.Members, member)
	}

	// Tolerate is how many more voters may fail before the quorum is lost.
	if n.pilot.hasReport() {
		quorum := voters/2 + 1
		out.Tolerate = max(0, healthy-quorum)
	}
	lists.SortBy(out.Members, func(member api.Member) string { return member.Name })
	return out, nil
}
