package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"hone/api"
	"hone/server/ca"
)

// Cycle selects how much of Hone takes part in a unit's cycle of lease, delivery and commit.
type Cycle string

const (
	// Product runs hone serve.
	Product Cycle = "product"
	// Core runs the coordinator alone, in this program's command core-node.
	Core Cycle = "core"
	// Secure is the product with TLS and tokens.
	Secure Cycle = "secure"
)

// Cluster is several nodes, each a separate process.
type Cluster struct {
	Cycle  Cycle
	Client *api.Client
	Nodes  []*Node
}

// Options configure a cluster.
type Options struct {
	// Hone is the product's binary.
	Hone string
	// Dir receives the data and the logs.
	Dir string
	// Nodes is the size of the cluster; 0 means three.
	Nodes int
	// Profile is a directory for a CPU profile of each core node, or empty.
	Profile string
	// Flags end the command of each node.
	Flags []string
}

// StartCluster starts empty nodes and waits until all are voters.
func StartCluster(ctx context.Context, mode Cycle, o Options) (_ *Cluster, err error) {
	dir, err := os.MkdirTemp(o.Dir, string(mode)+"-")
	if err != nil {
		return nil, err
	}

	var urls []string
	c := &Cluster{Cycle: mode}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Stop())
		}
	}()

	// The nodes of a secure cluster share one CA, which also issues their token.
	scheme := "http://"
	token := ""
	caFile := filepath.Join(dir, "ca.key")
	if mode == Secure {
		authority, err := ca.New()
		if err != nil {
			return nil, err
		}
		if err := authority.Save(caFile); err != nil {
			return nil, err
		}
		scheme = "https://"
		token = authority.Token(ca.NodeToken).Encode()
	}

	// The first node creates the cluster, and the others join it. All share one lake.
	for i := range cmp.Or(o.Nodes, 3) {
		http, peer, err := FreePorts()
		if err != nil {
			return nil, err
		}

		n := &Node{Name: fmt.Sprintf("n%d", i+1), URL: scheme + http, token: token}
		n.Command = []string{o.Hone, "serve"}
		if mode == Secure {
			n.Command = append(n.Command, "--ca", caFile)
		}

		if mode == Core {
			self, err := os.Executable()
			if err != nil {
				return nil, err
			}
			n.Command = []string{self, "core-node"}
			if o.Profile != "" {
				n.Command = append(n.Command, "--profile", o.Profile)
			}
		}

		n.Command = append(n.Command, "--node", n.Name, "--data",
			filepath.Join(dir, n.Name), "--lake", filepath.Join(dir, "lake"),
			"--listen", http, "--peer-listen", peer)
		if i > 0 {
			n.Command = append(n.Command, "--join", urls[0])
		}
		n.Command = append(n.Command, o.Flags...)

		n.Log, err = os.Create(filepath.Join(dir, n.Name+".log"))
		if err != nil {
			return nil, err
		}

		c.Nodes = append(c.Nodes, n)
		urls = append(urls, n.URL)
		if err := n.Start(ctx); err != nil {
			return nil, err
		}
	}

	if mode == Secure {
		token, err = operatorToken(ctx, filepath.Join(dir, "n1"))
		if err != nil {
			return nil, err
		}
	}
	c.Client = api.NewWithToken(strings.Join(urls, ","), token)
	return c, c.WaitHealthy(ctx)
}

// WaitHealthy waits until all nodes vote and are healthy.
func (c *Cluster) WaitHealthy(ctx context.Context) error {
	return WaitUntil(ctx, StartTimeout, "all nodes vote", func() bool {
		cluster, err := c.Client.Cluster(ctx)
		if err != nil {
			return false
		}

		voting := 0
		for _, m := range cluster.Members {
			switch {
			case m.Role == "joining":
				_, _ = c.Client.Promote(ctx, m.Name) // on failure it is promoted a little later
			case m.Healthy:
				voting++
			}
		}
		return voting == len(c.Nodes)
	})
}

// Leader returns the current leader.
func (c *Cluster) Leader(ctx context.Context) (*Node, error) {
	info, err := c.Client.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range c.Nodes {
		if n.Name == info.Leader {
			return n, nil
		}
	}
	return nil, fmt.Errorf("the leader %q is not a node of this benchmark", info.Leader)
}

// Stop shuts all nodes down gracefully and keeps their data.
func (c *Cluster) Stop() error {
	for _, n := range c.Nodes {
		if n.Process != nil && n.Process.Process != nil {
			_ = n.Process.Process.Signal(syscall.SIGINT) // it may have exited already
		}
	}

	for _, n := range c.Nodes {
		if n.Exited == nil {
			continue
		}
		select {
		case <-n.Exited:
		case <-time.After(20 * time.Second):
			n.Kill()
		}
		_ = n.Log.Close()
	}
	return nil
}

// Restart starts a killed node, and waits until the cluster is healthy and the node has replayed its log.
func (c *Cluster) Restart(ctx context.Context, n *Node) error {
	if err := errors.Join(n.Start(ctx), c.WaitHealthy(ctx)); err != nil {
		return err
	}

	status, err := c.Client.Cluster(ctx)
	if err != nil {
		return err
	}
	return WaitUntil(ctx, StartTimeout, n.Name+" has applied the log", func() bool {
		info, err := ClientOf(n).Node(ctx)
		return err == nil && info.Sequence >= status.Sequence
	})
}
