package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
	"hone/internal/wait"
)

// cluster is the demo's coordinators, which share the lake of the first.
type cluster struct {
	executable string
	nodes      []*node
	client     *api.Client
}

func newCluster(executable, dir, webAddress string, size int) *cluster {
	c := &cluster{executable: executable}
	first := filepath.Join(dir, "server")
	for i := range size {
		n := &node{name: fmt.Sprint("n", i+1), dir: first, lake: filepath.Join(first, "lake"), listen: anyPort}
		if i > 0 {
			n.dir += "-" + n.name
		}
		c.nodes = append(c.nodes, n)
	}
	c.nodes[size-1].listen = webAddress // see webURL
	return c
}

// webAddress returns the address for the web UI. It tries that first, because a coordinator reports only to its log.
func webAddress(ctx context.Context, cmd *cli.Command) (string, error) {
	address, err := cmdutil.LoopbackAddress(cmd)
	if err != nil {
		return "", err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return "", fmt.Errorf("--listen: %w", err)
	}
	return address, listener.Close()
}

// start starts the nodes, and returns when all of them vote.
func (c *cluster) start(ctx context.Context) error {
	for i, n := range c.nodes {
		if err := n.start(ctx, c.executable, urlsOf(c.nodes[:i])); err != nil {
			return err
		}
	}

	c.client = api.New(c.servers())
	c.client.SetAuthor(api.DefaultAuthor())

	// A node would vote by itself after ten seconds. It is refused until it has joined.
	for _, n := range c.nodes[1:] {
		err := until(ctx, "coordinator "+n.name+" to join", func() error {
			_, err := c.client.Promote(ctx, n.name)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// servers returns the nodes' URLs, as --server takes them.
func (c *cluster) servers() string { return strings.Join(urlsOf(c.nodes), ",") }

func urlsOf(nodes []*node) []string { return lists.Map(nodes, func(n *node) string { return n.url }) }

// webURL returns the URL of the last node. The first node leads at first, and is killed.
func (c *cluster) webURL() string { return c.nodes[len(c.nodes)-1].url }

// leader returns the node that leads.
func (c *cluster) leader(ctx context.Context) (*node, error) {
	state, err := c.client.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	leader, found := lists.First(c.nodes, func(n *node) bool { return n.name == state.Leader })
	if !found {
		return nil, errors.New("no coordinator leads")
	}
	return leader, nil
}

// awaitSuccessor returns the leader that the other nodes elect after one was killed.
func (c *cluster) awaitSuccessor(ctx context.Context, killed *node) (successor *node, err error) {
	err = until(ctx, "a new leader", func() error {
		successor, err = c.leader(ctx)
		if successor == killed {
			return errors.New("the killed coordinator is still named as the leader")
		}
		return err
	})
	return successor, err
}

// restart starts a killed node again, on new ports unless --listen has given it one.
func (c *cluster) restart(ctx context.Context, killed *node) error {
	others := lists.Filter(c.nodes, func(n *node) bool { return n != killed })
	return killed.start(ctx, c.executable, urlsOf(others))
}

// shrinkTimeout bounds the delay that shrinking adds to Ctrl-C.
const shrinkTimeout = 10 * time.Second

// shrink removes all nodes but the first, so that one hone serve can open the demo's data later.
func (c *cluster) shrink(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shrinkTimeout)
	defer cancel()

	for _, n := range c.nodes[1:] {
		err := until(ctx, "the removal of coordinator "+n.name, func() error {
			leader, err := c.leader(ctx)
			if err == nil && leader != c.nodes[0] {
				_, err = c.client.Transfer(ctx, c.nodes[0].name)
			}
			if err == nil {
				_, err = c.client.RemoveMember(ctx, n.name)
			}
			return err
		})
		if err != nil {
			return err
		}
		_ = n.stop() // a removed node may exit with an error
		n.done = nil
	}
	return nil
}

// stop stops all nodes, the first one last.
func (c *cluster) stop() (err error) {
	for _, n := range slices.Backward(c.nodes) {
		err = errors.Join(err, n.stop())
	}
	return err
}

// until retries a step until it succeeds, for at most a minute. awaited says what the step waits for.
func until(ctx context.Context, awaited string, step func() error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	for {
		err := step()
		if err == nil {
			return nil
		}
		if !wait.Sleep(ctx, 20*time.Millisecond) {
			return fmt.Errorf("wait for %s: %w", awaited, err)
		}
	}
}
