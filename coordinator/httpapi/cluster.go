package httpapi

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
)

type joinRequest struct{ Body api.Join }

type memberPath struct {
	Name string `path:"name" doc:"The node's name"`
}

type transferRequest struct {
	From string `query:"from" doc:"The expected current leader. If another node leads, the request does nothing"`
	Body api.Transfer
}

// removeRequest names the node to remove.
type removeRequest struct {
	Name     string `path:"name" doc:"The node's name"`
	Instance string `query:"instance" doc:"The expected instance ID. If another instance now has the name, the request does nothing"`
}

// cluster adds the routes by which nodes and operators manage the cluster.
func (c *control) cluster(to huma.API) {
	huma.Register(to, operation(http.MethodGet, "/v1/node", "node", "Get this node's status", "Cluster"), handler(c, c.showNode))
	huma.Register(to, operation(http.MethodGet, "/v1/cluster", "cluster", "List cluster members", "Cluster"), handler(c, c.showCluster))
	huma.Register(to, operation(http.MethodPost, "/v1/cluster/members", "join", "Add a node to the cluster", "Cluster"), handler(c, c.join))
	huma.Register(to, operation(http.MethodPost, "/v1/cluster/members/{name}/vote", "promote", "Promote a joining node to voter", "Cluster"), handler(c, c.promote))
	huma.Register(to, operation(http.MethodDelete, "/v1/cluster/members/{name}", "remove", "Remove a node permanently", "Cluster"), handler(c, c.remove))
	huma.Register(to, operation(http.MethodPost, "/v1/cluster/transfer", "transfer", "Transfer leadership", "Cluster"), handler(c, c.transfer))
	huma.Register(to, operation(http.MethodPost, "/v1/cluster/verify", "verify", "Compare the state digests of all nodes", "Cluster"), handler(c, c.verify))
	huma.Register(to, operation(http.MethodPost, "/v1/cluster/clock", "confirm-clock", "Confirm that the leader's clock is correct", "Cluster"), handler(c, c.confirmClock))
	huma.Register(to, streams(operation(http.MethodGet, "/v1/cluster/snapshot", "snapshot", "Download a snapshot of the state", "Cluster"),
		"application/octet-stream", "The snapshot, followed by its SHA-256"), c.snapshot)
}

func (c *control) showNode(context.Context, *struct{}) (api.Node, error) { return c.node.Self(), nil }

func (c *control) showCluster(context.Context, *struct{}) (api.Cluster, error) {
	return c.node.Members()
}

func (c *control) join(ctx context.Context, in *joinRequest) (api.Cluster, error) {
	who := in.Body.Node
	err := c.node.Admit(ctx, in.Body.Cluster, state.Node{Name: who.Name, Instance: who.Instance, URL: who.URL,
		Address: who.Address, Version: who.Version, Build: who.Build})
	if err != nil {
		return api.Cluster{}, err
	}
	return c.node.Members()
}

func (c *control) promote(ctx context.Context, in *memberPath) (api.Cluster, error) {
	if err := c.node.Promote(ctx, in.Name); err != nil {
		return api.Cluster{}, err
	}
	return c.node.Members()
}

func (c *control) remove(ctx context.Context, in *removeRequest) (api.Cluster, error) {
	if err := c.node.Remove(ctx, in.Name, in.Instance); err != nil {
		return api.Cluster{}, err
	}
	return c.node.Members()
}

func (c *control) transfer(_ context.Context, in *transferRequest) (api.Cluster, error) {
	if from := in.From; from == "" || from == c.node.Name() {
		if err := c.node.Transfer(in.Body.To); err != nil {
			return api.Cluster{}, err
		}
	}
	return c.node.Members()
}

func (c *control) verify(ctx context.Context, _ *struct{}) (api.Verification, error) {
	return c.node.Compare(ctx)
}

func (c *control) confirmClock(context.Context, *struct{}) (api.Cluster, error) {
	c.node.ConfirmClock()
	return c.node.Members()
}

func (c *control) snapshot(context.Context, *struct{}) (*huma.StreamResponse, error) {
	frozen, err := c.node.Snapshot()
	if err != nil {
		return nil, c.problem(err)
	}
	return &huma.StreamResponse{Body: func(to huma.Context) {
		to.SetHeader("Content-Type", "application/octet-stream")
		if err := frozen.Encode(to.BodyWriter()); err != nil {
			c.log.Warn("snapshot download aborted", "error", err)
			panic(http.ErrAbortHandler) // a truncated snapshot must not look complete
		}
	}}, nil
}
