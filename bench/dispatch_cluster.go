package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hone/api"
	"hone/loop"
	"hone/server/ca"
)

// cycle selects how much of Hone takes part in a unit's cycle of lease, delivery and commit.
type cycle string

const (
	// product runs hone serve.
	product cycle = "product"
	// core runs the coordinator alone, in this program's command core-node.
	core cycle = "core"
	// secure is the product with TLS and tokens.
	secure cycle = "secure"
)

// cluster is several nodes, each a separate process.
type cluster struct {
	cycle  cycle
	client *api.Client
	nodes  []*node
}

// node is one server process.
type node struct {
	name, url string
	// token is the nodes' own token, or "" without TLS.
	token   string
	command []string
	log     *os.File
	process *exec.Cmd
	// exited is closed when the process has ended.
	exited chan struct{}
}

// startTimeout is the timeout for a node to start or catch up.
const startTimeout = time.Minute

// start starts empty nodes and waits until all are voters.
func (o *dispatchOptions) start(ctx context.Context, mode cycle) (_ *cluster, err error) {
	dir, err := os.MkdirTemp(o.dir, string(mode)+"-")
	if err != nil {
		return nil, err
	}

	var urls []string
	c := &cluster{cycle: mode}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.stop())
		}
	}()

	// The nodes of a secure cluster share one CA, which also issues their token.
	scheme := "http://"
	token := ""
	caFile := filepath.Join(dir, "ca.key")
	if mode == secure {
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
	for i := range cmp.Or(o.nodes, 3) {
		http, peer, err := freePorts()
		if err != nil {
			return nil, err
		}

		n := &node{name: fmt.Sprintf("n%d", i+1), url: scheme + http, token: token}
		n.command = []string{o.hone, "serve"}
		if mode == secure {
			n.command = append(n.command, "--ca", caFile)
		}

		if mode == core {
			self, err := os.Executable()
			if err != nil {
				return nil, err
			}
			n.command = []string{self, "core-node"}
			if o.profile != "" {
				n.command = append(n.command, "--profile", o.profile)
			}
		}

		n.command = append(n.command, "--node", n.name, "--data",
			filepath.Join(dir, n.name), "--lake", filepath.Join(dir, "lake"),
			"--listen", http, "--peer-listen", peer)
		if i > 0 {
			n.command = append(n.command, "--join", urls[0])
		}

		n.log, err = os.Create(filepath.Join(dir, n.name+".log"))
		if err != nil {
			return nil, err
		}

		c.nodes = append(c.nodes, n)
		urls = append(urls, n.url)
		if err := n.start(ctx); err != nil {
			return nil, err
		}
	}

	if mode == secure {
		token, err = operatorToken(ctx, filepath.Join(dir, "n1"))
		if err != nil {
			return nil, err
		}
	}
	c.client = api.NewWithToken(strings.Join(urls, ","), token)
	return c, c.waitHealthy(ctx)
}

// freePorts returns two unused addresses.
func freePorts() (http, peer string, err error) {
	first, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", "", err
	}
	defer first.Close()

	second, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", "", err
	}
	defer second.Close()
	return first.Addr().String(), second.Addr().String(), nil
}

// start starts or restarts the process and waits until it responds.
func (n *node) start(ctx context.Context) error {
	n.process = exec.Command(n.command[0], n.command[1:]...)
	n.process.Stdout = n.log
	n.process.Stderr = n.log
	n.exited = make(chan struct{})
	if err := n.process.Start(); err != nil {
		close(n.exited) // so that stop does not wait for the process
		return fmt.Errorf("start %s: %w", n.name, err)
	}

	go func(process *exec.Cmd, exited chan struct{}) {
		_ = process.Wait() // the log says why
		close(exited)
	}(n.process, n.exited)

	client := clientOf(n)
	return waitUntil(ctx, startTimeout, n.name+" answers", func() bool {
		info, err := client.Node(ctx)
		return err == nil && (info.Role == "leader" || info.Role == "follower")
	})
}

// kill sends SIGKILL and waits for the process to exit.
func (n *node) kill() {
	_ = n.process.Process.Kill() // it may have exited already
	<-n.exited
}

// waitHealthy waits until all nodes vote and are healthy.
func (c *cluster) waitHealthy(ctx context.Context) error {
	return waitUntil(ctx, startTimeout, "all nodes vote", func() bool {
		cluster, err := c.client.Cluster(ctx)
		if err != nil {
			return false
		}

		voting := 0
		for _, m := range cluster.Members {
			switch {
			case m.Role == "joining":
				_, _ = c.client.Promote(ctx, m.Name) // on failure it is promoted a little later
			case m.Healthy:
				voting++
			}
		}
		return voting == len(c.nodes)
	})
}

// leader returns the current leader.
func (c *cluster) leader(ctx context.Context) (*node, error) {
	info, err := c.client.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range c.nodes {
		if n.name == info.Leader {
			return n, nil
		}
	}
	return nil, fmt.Errorf("the leader %q is not a node of this benchmark", info.Leader)
}

// stop shuts all nodes down gracefully and keeps their data.
func (c *cluster) stop() error {
	for _, n := range c.nodes {
		if n.process != nil && n.process.Process != nil {
			_ = n.process.Process.Signal(syscall.SIGINT) // it may have exited already
		}
	}

	for _, n := range c.nodes {
		if n.exited == nil {
			continue
		}
		select {
		case <-n.exited:
		case <-time.After(20 * time.Second):
			n.kill()
		}
		_ = n.log.Close()
	}
	return nil
}

// usage is a process's CPU time and current memory.
type usage struct {
	cpu      time.Duration
	children time.Duration // the CPU time of child processes that have exited
	resident int64         // bytes
	parent   int           // parent process ID
}

func (n *node) usage() (usage, error) {
	u, err := usageOf(n.process.Process)
	if errors.Is(err, fs.ErrNotExist) {
		return u, fmt.Errorf("%s has ended, or there is no /proc on this machine: its log is %s", n.name, n.log.Name())
	}
	return u, err
}

// busyChildren counts the node's child processes whose CPU time has reached minCPU.
func (n *node) busyChildren(minCPU time.Duration) (busyChildren int) {
	all, _ := filepath.Glob("/proc/[0-9]*")
	for _, path := range all {
		pid, _ := strconv.Atoi(filepath.Base(path))
		u, err := usageOf(&os.Process{Pid: pid})
		if err == nil && u.parent == n.process.Process.Pid && u.cpu >= minCPU {
			busyChildren++
		}
	}
	return busyChildren
}

// usageOf reads a process's usage from /proc.
func usageOf(process *os.Process) (u usage, err error) {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(process.Pid) + "/stat")
	if err != nil {
		return u, err
	}

	// The name of the program, in parentheses, may hold spaces.
	fields := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))

	// Positions of the fields after the name; see proc(5). Times are in ticks of 10 ms.
	const (
		parent         = 1
		user           = 11
		system         = 12
		childrenUser   = 13
		childrenSystem = 14
		pages          = 21
	)

	u.parent, err = strconv.Atoi(fields[parent])
	if err != nil {
		return u, err
	}

	for field, sum := range map[int]*time.Duration{
		user:           &u.cpu,
		system:         &u.cpu,
		childrenUser:   &u.children,
		childrenSystem: &u.children,
	} {
		ticks, err := strconv.ParseInt(fields[field], 10, 64)
		if err != nil {
			return u, err
		}
		*sum += time.Duration(ticks) * (time.Second / 100)
	}

	resident, err := strconv.ParseInt(fields[pages], 10, 64)
	u.resident = resident * int64(os.Getpagesize())
	return u, err
}

// waitUntil polls a condition until it is true or the timeout expires.
func waitUntil(ctx context.Context, timeout time.Duration, description string, condition func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for !condition() {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("%s: not within %v", description, timeout)
		}
	}
	return nil
}

func goCommand(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "go", args...)
}

// node asks one node about itself.
func (c *cluster) node(ctx context.Context, n *node) (api.Node, error) {
	return clientOf(n).Node(ctx)
}

// benchGenerator is the generator that the benchmark's workers offer and its campaign requests.
var benchGenerator = loop.Generator{Name: "bench", Version: "1"}

const dispatchSpace = `name: bench
factors:
  - {name: light, kind: categorical, levels: {day: 0.5, night: 0.5}}
`

const dispatchCampaign = `name: bench
space: bench
generator: bench
seed: 1
make: [{count: %d}]
unit_size: %d
`

// startCampaign creates a campaign that is too large to finish during the benchmark, with unitSize samples per unit.
func (c *cluster) startCampaign(ctx context.Context, unitSize int) error {
	if _, err := c.client.PutSpace(ctx, []byte(dispatchSpace)); err != nil {
		return err
	}
	if _, err := c.client.CreateCampaign(ctx, fmt.Appendf(nil, dispatchCampaign, 1<<30, unitSize)); err != nil {
		return err
	}
	return waitUntil(ctx, startTimeout, "the round opens", func() bool {
		_, err := c.client.Round(ctx, "bench", 1, 0)
		return err == nil
	})
}

// committed returns the cluster's count of committed samples.
func (c *cluster) committed(ctx context.Context) (uint64, error) {
	campaign, err := c.client.Campaign(ctx, "bench")
	return campaign.Committed, err
}
