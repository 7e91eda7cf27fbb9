package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/replica"
	"hone/internal/humanize"
	"hone/loop"
	"hone/server/httpapi"
)

// PeerOptions configure a server as a node of a cluster.
type PeerOptions struct {
	// Node is the node's name. Join lists the addresses of nodes to request admission from.
	Node string
	Join []string
	// Clustered allows other nodes to join. Listen is the address for peer traffic; it defaults to the HTTP port
	// plus one.
	Clustered bool
	Listen    string
	// Advertise is the host that others use to reach a node that listens on all addresses.
	Advertise    string
	Certificates *replica.Certificates
	// DeadAfter is how long a node may be unreachable before it is removed; 0 means never.
	DeadAfter time.Duration
}

// open starts listening for peers, or returns nil if the node is not clustered. http is the node's client address.
func (o *PeerOptions) open(ctx context.Context, http net.Addr) (*replica.Peers, error) {
	if !o.Clustered {
		return nil, nil
	}

	host, port, err := net.SplitHostPort(http.String())
	if err != nil {
		return nil, err
	}

	if o.Listen == "" {
		httpPort, err := strconv.Atoi(port)
		if err != nil {
			return nil, err
		}
		o.Listen = net.JoinHostPort(host, strconv.Itoa(httpPort+1))
	}

	listener, err := listenAt(ctx, "--peer-listen", o.Listen)
	if err != nil {
		return nil, err
	}
	return &replica.Peers{Listener: listener, Address: o.advertised(listener.Addr()), Certificates: o.Certificates}, nil
}

// advertised returns the address that others use to reach a local listen address.
func (o *PeerOptions) advertised(listenAddr net.Addr) string {
	host, port, err := net.SplitHostPort(listenAddr.String())
	if err != nil {
		return listenAddr.String()
	}

	if o.Advertise != "" {
		host = o.Advertise
	} else if net.ParseIP(host).IsUnspecified() {
		if name, err := os.Hostname(); err == nil {
			host = name
		}
	}
	return net.JoinHostPort(host, port)
}

// hostCheck returns the Host and Origin check. It allows the listen host, the advertised host and the names from
// --host.
func (o *Options) hostCheck(listenAddr net.Addr) (*httpapi.OriginGuard, error) {
	names := slices.Clone(o.Hosts)
	for _, address := range []string{o.Listen, o.Peers.advertised(listenAddr)} {
		if host, _, err := net.SplitHostPort(address); err == nil && host != "" {
			names = append(names, host)
		}
	}
	tcp, ok := listenAddr.(*net.TCPAddr)
	return httpapi.NewOriginGuard(ok && tcp.IP.IsLoopback(), names...)
}

// RaftDir returns the directory of a server's Raft data.
func RaftDir(data string) string { return filepath.Join(data, "raft") }

// joinTimeout is how long a new node retries to reach a node of the cluster.
const joinTimeout = 30 * time.Second

// clusterToJoin asks the --join nodes for their cluster's ID. It returns "" if this node already belongs to a
// cluster, as the file "cluster" in its Raft directory shows. data is the server's data directory.
func (o *PeerOptions) clusterToJoin(ctx context.Context, data string, secure *nodeTLS) (id string, err error) {
	if len(o.Join) == 0 {
		return "", nil
	}
	if _, err := os.Stat(filepath.Join(RaftDir(data), "cluster")); !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}

	client := secure.client(o.Join...)
	client.Patience = joinTimeout
	node, err := client.Node(ctx)
	if err != nil {
		return "", o.joinError(err)
	}
	return node.Cluster, nil
}

// joinError explains why a request to the --join nodes failed.
func (o *PeerOptions) joinError(err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Unreached {
		return fmt.Errorf("%w: no node answered at %s for %v; --join takes a node's HTTP address (its --listen): %s",
			loop.ErrUnavailable, humanize.List(o.Join), joinTimeout, p.Detail)
	}
	if _, untrusted := errors.AsType[*api.TrustError](err); untrusted {
		return fmt.Errorf("--join: %w; the token, --ca or ca.key in --data must be from the cluster to join", err)
	}
	return fmt.Errorf("--join: %w", err)
}

// urls converts addresses to URLs.
func urls(addresses []string) []string {
	out := make([]string, len(addresses))
	for i, a := range addresses {
		out[i] = strings.TrimRight(a, "/")
		if !strings.Contains(a, "://") {
			out[i] = "http://" + out[i]
		}
	}
	return out
}
