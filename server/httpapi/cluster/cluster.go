package cluster

import (
	"context"
	"io"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
	"hone/server/httpapi/route"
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

// registerCluster adds the routes by which nodes and operators manage the cluster.
func (c *routes) registerCluster(to huma.API) {
	route.Add(to, c, c.showNode,
		route.Get("/v1/node", "node",
			"Get this node's status", "Cluster", api.RoleViewer))

	route.Add(to, c, c.showCluster,
		route.Get("/v1/cluster", "cluster",
			"List cluster members", "Cluster", api.RoleViewer))

	route.Add(to, c, c.join,
		route.Post("/v1/cluster/members", "join",
			"Add a node to the cluster", "Cluster", api.RoleNode))

	route.Add(to, c, c.redeem,
		route.Post(api.RedeemPath, "redeem",
			"Exchange a one-time node token for the cluster's CA", "Cluster", api.RoleNode))

	route.Add(to, c, c.promote,
		route.Post("/v1/cluster/members/{name}/vote", "promote",
			"Promote a joining node to voter", "Cluster", api.RoleOperator))

	route.Add(to, c, c.remove,
		route.Operation(http.MethodDelete, "/v1/cluster/members/{name}", "remove",
			"Remove a node permanently", "Cluster", api.RoleOperator))

	route.Add(to, c, c.transfer,
		route.Post("/v1/cluster/transfer", "transfer",
			"Transfer leadership", "Cluster", api.RoleOperator))

	route.Add(to, c, c.verify,
		route.Post("/v1/cluster/verify", "verify",
			"Compare the state digests of all nodes", "Cluster", api.RoleOperator))

	route.Add(to, c, c.confirmClock,
		route.Post("/v1/cluster/clock", "confirm-clock",
			"Confirm that the leader's clock is correct", "Cluster", api.RoleOperator))

	route.AddStream(to, c, c.snapshot,
		route.Get("/v1/cluster/snapshot", "snapshot",
			"Download a snapshot of the state", "Cluster", api.RoleOperator),
		"application/octet-stream", "The snapshot, followed by its SHA-256")
}

func (c *routes) showNode(context.Context, *struct{}) (api.Node, error) { return c.Node.Self(), nil }

func (c *routes) showCluster(context.Context, *struct{}) (api.Cluster, error) {
	return c.Node.Members()
}

// join admits a node to the cluster. If the node sent a one-time token, that token is used up first.
func (c *routes) join(ctx context.Context, in *joinRequest) (api.Cluster, error) {
	node := in.Body.Node
	if err := route.AccessOf(ctx).Redeem(ctx, node.Instance); err != nil {
		return api.Cluster{}, err
	}

	err := c.Node.Admit(ctx, in.Body.Cluster, state.Node{
		Name:     node.Name,
		Instance: node.Instance,
		URL:      node.URL,
		Address:  node.Address,
		Version:  node.Version,
		Build:    node.Build,
	})
	if err != nil {
		return api.Cluster{}, err
	}
	return c.Node.Members()
}

// redeem returns the CA's key, but only in exchange for a one-time token (C34).
func (c *routes) redeem(ctx context.Context, in *struct{ Body api.Redemption }) (api.ClusterCA, error) {
	if c.CA == nil {
		return api.ClusterCA{}, loop.Conflict("token", "this cluster has no CA and uses no tokens: join it without one")
	}

	// A one-time token is a node token that expires. The token that members use among themselves has the same role, but
	// never expires.
	if caller := route.Caller(ctx); caller.Role != api.RoleNode || caller.Expires == "" {
		return api.ClusterCA{}, route.Forbidden(
			"a node joins with a one-time token: run hone token create NAME --role node")
	}
	if err := route.AccessOf(ctx).Redeem(ctx, in.Body.Holder); err != nil {
		return api.ClusterCA{}, err
	}
	return api.ClusterCA{PEM: string(c.CA)}, nil
}

func (c *routes) promote(ctx context.Context, in *memberPath) (api.Cluster, error) {
	if err := c.Node.Promote(ctx, in.Name); err != nil {
		return api.Cluster{}, err
	}
	route.RecordAudit(ctx, c.Node, c.Logger)
	return c.Node.Members()
}

func (c *routes) remove(ctx context.Context, in *removeRequest) (api.Cluster, error) {
	if err := c.Node.Remove(ctx, in.Name, in.Instance); err != nil {
		return api.Cluster{}, err
	}
	return c.Node.Members()
}

// transfer hands leadership to another node. With From, it does so only if that node still leads, so that a retry
// does not move the leadership a second time.
func (c *routes) transfer(ctx context.Context, in *transferRequest) (api.Cluster, error) {
	if from := in.From; from == "" || from == c.Node.Name() {
		route.RecordAudit(ctx, c.Node, c.Logger) // afterwards this node cannot propose
		if err := c.Node.Transfer(ctx, in.Body.To); err != nil {
			return api.Cluster{}, err
		}
	}
	return c.Node.Members()
}

func (c *routes) verify(ctx context.Context, _ *struct{}) (api.Verification, error) {
	return c.Node.CheckConsistency(ctx)
}

func (c *routes) confirmClock(ctx context.Context, _ *struct{}) (api.Cluster, error) {
	c.Node.ConfirmClock()
	route.RecordAudit(ctx, c.Node, c.Logger)
	return c.Node.Members()
}

func (c *routes) snapshot(ctx context.Context, _ *struct{}) (*huma.StreamResponse, error) {
	encode, err := c.takeSnapshot(ctx)
	if err != nil {
		return nil, err
	}

	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", "application/octet-stream")
		if err := encode(response.BodyWriter()); err != nil {
			c.Logger.Warn("snapshot download aborted", "error", err)
			panic(http.ErrAbortHandler) // a truncated snapshot must not look complete
		}
	}}, nil
}

// takeSnapshot leaves the lake alone for a stale read, which must work without a leader and without the lake.
func (c *routes) takeSnapshot(ctx context.Context) (encode func(io.Writer) error, _ error) {
	if !route.IsStale(ctx) {
		return c.Coordinator.Upkeep().SaveSnapshot(ctx)
	}
	snapshot, err := c.Node.Snapshot()
	if err != nil {
		return nil, err
	}
	return snapshot.Encode, nil
}
