package replicatest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"hone/api"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
)

// Network connects nodes in memory, for both Raft RPCs and API requests. Any link can be cut, in one direction or both.
type Network struct {
	mu         sync.Mutex
	transports map[string]*raft.InmemTransport
	nodes      map[string]*replica.Node
	cut        map[[2]string]bool // from, to
}

func newNetwork() *Network {
	return &Network{
		transports: map[string]*raft.InmemTransport{},
		nodes:      map[string]*replica.Node{},
		cut:        map[[2]string]bool{},
	}
}

// join gives a node a new transport, replacing any previous one.
func (w *Network) join(name string) replica.Transport {
	_, transport := raft.NewInmemTransportWithTimeout(raft.ServerAddress(name), time.Second)
	w.mu.Lock()
	w.transports[name] = transport
	w.mu.Unlock()
	w.route()
	return transport
}

// Serve sets the node that serves API requests for a name; nil makes the name unreachable.
func (w *Network) Serve(name string, n *replica.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[name] = n
}

// route connects and disconnects the transports according to the cut links.
func (w *Network) route() {
	w.mu.Lock()
	defer w.mu.Unlock()

	for from, a := range w.transports {
		for to, b := range w.transports {
			switch {
			case from == to:
			case w.cut[[2]string{from, to}]:
				a.Disconnect(b.LocalAddr())
			default:
				a.Connect(b.LocalAddr(), b)
			}
		}
	}
}

// Partition isolates the named nodes from the rest.
func (w *Network) Partition(side ...string) {
	inSide := lists.Set(side)
	w.mu.Lock()
	for from := range w.transports {
		for to := range w.transports {
			if inSide[from] != inSide[to] {
				w.cut[[2]string{from, to}] = true
			}
		}
	}
	w.mu.Unlock()
	w.route()
}

// Sever cuts one direction of one link.
func (w *Network) Sever(from, to string) {
	w.mu.Lock()
	w.cut[[2]string{from, to}] = true
	w.mu.Unlock()
	w.route()
}

// Heal undoes all cuts.
func (w *Network) Heal() {
	w.mu.Lock()
	clear(w.cut)
	w.mu.Unlock()
	w.route()
}

// PeerAPI returns the API client of node from.
func (w *Network) PeerAPI(from string) replica.PeerAPI { return apiClient{w, from} }

// apiClient implements replica.PeerAPI for one node.
type apiClient struct {
	Network *Network
	from    string
}

var errCut = errors.New("cut off")

func (a apiClient) node(url string) (*replica.Node, error) {
	name := strings.TrimPrefix(url, "http://") // the URL is empty until the state has the node
	a.Network.mu.Lock()
	defer a.Network.mu.Unlock()
	n := a.Network.nodes[name]
	if n == nil || a.Network.cut[[2]string{a.from, name}] || a.Network.cut[[2]string{name, a.from}] {
		return nil, errCut
	}
	return n, nil
}

func (a apiClient) Node(_ context.Context, url string) (api.Node, error) {
	n, err := a.node(url)
	if err != nil {
		return api.Node{}, err
	}
	return n.Self(), nil
}

func (a apiClient) Join(ctx context.Context, url string, j api.Join) error {
	n, err := a.node(url)
	if err != nil {
		return err
	}

	if !n.Leading() { // emulate the HTTP redirect
		leader, ok := n.Leader()
		if !ok {
			return loop.ErrUnavailable
		}
		n, err = a.node(leader.URL)
		if err != nil {
			return err
		}
	}

	return n.Admit(ctx, j.Cluster, state.Node{
		Name:     j.Node.Name,
		Instance: j.Node.Instance,
		URL:      j.Node.URL,
		Address:  j.Node.Address,
		Version:  j.Node.Version,
		Build:    j.Node.Build,
	})
}
