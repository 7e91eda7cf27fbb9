package scale

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/bench/testbed"
)

// startCluster starts new servers, or those of an interrupted run. The caller stops r.cluster if it is set.
func (r *scaleRun) startCluster(ctx context.Context) (err error) {
	flags := []string{"--compact-packs"} // in a plain tar, a sample of 64 bytes takes 1 KiB
	if r.memory != "" {
		flags = append(flags, "--memory", r.memory)
	}

	if len(r.Nodes) > 0 {
		err = r.resumeCluster(ctx, flags)
	} else {
		options := testbed.Options{Hone: r.hone, Dir: r.data, Nodes: r.nodes, Flags: flags}
		r.cluster, err = testbed.StartCluster(ctx, testbed.Product, options)
	}
	if err != nil {
		return err
	}

	var urls []string
	r.Nodes = nil
	for _, n := range r.cluster.Nodes {
		urls = append(urls, n.URL)
		r.servers.add(n.Process.Process.Pid)
		r.Nodes = append(r.Nodes, nodeRecord{
			Name:    n.Name,
			URL:     n.URL,
			Log:     n.Log.Name(),
			Command: n.Command[:len(n.Command)-len(flags)],
			Process: n.Process.Process.Pid,
		})
	}
	r.client = r.cluster.Client
	r.urls = strings.Join(urls, ",")
	r.usedDisk.dir = r.data
	r.usedDisk.lake = r.Nodes[0].flag("--lake")
	return r.save(r.data)
}

// resumeCluster starts the recorded nodes at their addresses, with the present binary and flags.
func (r *scaleRun) resumeCluster(ctx context.Context, flags []string) error {
	if len(r.Nodes) != r.nodes {
		return fmt.Errorf("the run in %s was begun with --nodes %d", r.data, len(r.Nodes))
	}

	var urls []string
	r.cluster = &testbed.Cluster{Cycle: testbed.Product}
	for _, n := range r.Nodes {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", n.Process)) // missing if it has exited
		if bytes.Contains(command, []byte(n.flag("--data"))) {
			return fmt.Errorf("a server of the earlier run is still running: end process %d", n.Process)
		}

		log, err := os.OpenFile(n.Log, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		urls = append(urls, n.URL)
		r.cluster.Nodes = append(r.cluster.Nodes, &testbed.Node{
			Name:    n.Name,
			URL:     n.URL,
			Command: slices.Concat([]string{r.hone}, n.Command[1:], flags),
			Log:     log,
		})
	}
	r.cluster.Client = api.NewWithToken(strings.Join(urls, ","), "")

	// A node is ready only with a quorum, so all start together.
	var starting errgroup.Group
	for _, n := range r.cluster.Nodes {
		starting.Go(func() error { return n.Start(ctx) })
	}
	if err := starting.Wait(); err != nil {
		return err
	}
	return r.cluster.WaitHealthy(ctx)
}

// flag returns the value of a flag of the node's command.
func (n *nodeRecord) flag(name string) string { return n.Command[slices.Index(n.Command, name)+1] }

// startAgain starts a node that has exited.
func (r *scaleRun) startAgain(ctx context.Context, n *testbed.Node) error {
	if err := n.Start(ctx); err != nil {
		return err
	}

	pid := n.Process.Process.Pid
	r.servers.add(pid)
	err := r.update(func() { r.Nodes[slices.Index(r.cluster.Nodes, n)].Process = pid })
	return errors.Join(err, r.cluster.WaitHealthy(ctx))
}
