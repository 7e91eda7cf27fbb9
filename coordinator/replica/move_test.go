package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// directory finds nodes by their URLs, as HTTP would.
type directory struct{ nodes sync.Map }

func (d *directory) find(url string) (*Node, error) {
	n, ok := d.nodes.Load(url)
	if !ok {
		return nil, errors.New("nobody is there")
	}
	return n.(*Node), nil
}

func (d *directory) Node(_ context.Context, url string) (api.Node, error) {
	n, err := d.find(url)
	if err != nil {
		return api.Node{}, err
	}
	return n.Self(), nil
}

func (d *directory) Join(ctx context.Context, url string, j api.Join) error {
	n, err := d.find(url)
	if err != nil {
		return err
	}
	if !n.Leading() {
		return loop.ErrUnavailable
	}
	return n.Admit(ctx, j.Cluster, state.Node{Name: j.Node.Name, Instance: j.Node.Instance, URL: j.Node.URL,
		Address: j.Node.Address, Version: j.Node.Version, Build: j.Node.Build})
}

// Recreated containers have new names and ports, but their old disks; some take another node's former address. The
// nodes find each other through --join, although there is no leader to announce addresses. Afterwards they do not need
// --join: the log has every address.
func TestAllNodesMove(t *testing.T) {
	long.Large(t)
	dir := t.TempDir()
	join := []string{"http://n1", "http://n2", "http://n3"}
	all := func(cluster string, join []string, at ...string) (nodes []*running) {
		d := new(directory)
		for i := range at {
			l, err := net.Listen("tcp", at[i])
			if err != nil {
				t.Fatal(err)
			}

			o := Options{Dir: filepath.Join(dir, fmt.Sprintf("n%d", i+1)), Name: fmt.Sprintf("n%d", i+1), URL: fmt.Sprintf("http://n%d", i+1), Peers: &Peers{Listener: l}, Join: join}
			if o.Hooks.PeerAPI = d; i > 0 {
				o.Cluster = cluster
			}
			node, err := New(o)
			if err != nil {
				t.Fatal(err)
			}

			d.nodes.Store(o.URL, node)
			nodes = append(nodes, start(t, node))
			if cluster == "" {
				cluster = nodes[0].leading().Cluster()
			}
		}

		return nodes
	}

	const any = "127.0.0.1:0"
	nodes := all("", join, any, any, any)
	for _, name := range []string{"n2", "n3"} {
		await.For(t, name+" to vote", func() error { return nodes[0].Promote(t.Context(), name) })
	}

	nodes[0].put(1)
	cluster := nodes[0].Cluster()
	for _, next := range []func() (join, at []string){
		func() ([]string, []string) { return join, []string{any, any, any} },
		func() ([]string, []string) {
			return join, []string{nodes[1].address(), nodes[2].address(), nodes[0].address()}
		},
		func() ([]string, []string) {
			return nil, []string{nodes[0].address(), nodes[1].address(), nodes[2].address()}
		},
	} {
		join, at := next()
		for _, n := range nodes {
			n.stop()
		}

		nodes = all(cluster, join, at...)
		await.For(t, "a leader that reaches all nodes", func() error {
			for _, n := range nodes {
				if n.Leading() && n.Verify() == nil {
					v, err := n.CheckConsistency(t.Context())
					if err != nil || !v.Equal || len(v.Nodes) != 3 || slices.ContainsFunc(v.Nodes, func(d api.NodeDigest) bool { return d.Digest == "" }) {
						return await.That(false, v, err)
					}
					servers, err := n.configuration()
					isStale := slices.ContainsFunc(nodes, func(other *running) bool {
						member, _ := memberOf(servers, other.o.Name)
						return string(member.Address) != other.address()
					})
					return await.That(err == nil && !isStale, servers, err)
				}
			}
			return errors.New("no node leads")
		})
	}

	// Concurrent admissions can leave a placeholder as the leader's own address. The leader corrects it.
	var leader *running
	await.For(t, "a placeholder as the leader's address", func() error {
		i := slices.IndexFunc(nodes, func(n *running) bool { return n.Leading() })
		if i < 0 {
			return errors.New("no node leads")
		}
		leader = nodes[i]
		return leader.raft.AddNonvoter(raft.ServerID(leader.o.Name), raft.ServerAddress(leader.o.Name), 0, time.Second).Error()
	})

	await.For(t, "the leader's address in the configuration", func() error {
		servers, err := leader.configuration()
		return await.That(!leader.configurationHasStaleAddress(leader.address()), servers, err)
	})
	for _, n := range nodes {
		n.stop()
	}
}
