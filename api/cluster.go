package api

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"hone/loop"
)

// Node is the status that a cluster node reports about itself.
type Node struct {
	Name     string `json:"name" example:"n1"`
	Instance string `json:"instance" doc:"Random ID chosen when the node's data directory was created. It distinguishes nodes that had the same name"`
	Cluster  string `json:"cluster,omitempty" doc:"The cluster ID"`
	URL      string `json:"url,omitempty" doc:"The URL for clients"`
	Address  string `json:"address,omitempty" doc:"The address for other nodes"`
	Role     string `json:"role,omitempty" enum:"starting,leader,follower,stopped"`
	Leader   string `json:"leader,omitempty" doc:"The current leader, as far as this node knows"`
	Term     uint64 `json:"term,omitempty"`
	LastTerm uint64 `json:"last_term,omitempty" doc:"The term of the last log entry"`
	// LastIndex and Applied are Raft log indexes.
	LastIndex     uint64      `json:"last_index,omitempty" doc:"The index of the last log entry"`
	Applied       uint64      `json:"applied,omitempty" doc:"The index of the last entry applied to the state machine"`
	Sequence      uint64      `json:"sequence" doc:"The latest sequence in the node's catalogue"`
	ContactMillis int64       `json:"contact_millis" doc:"Milliseconds since the last contact with a leader; -1 if there was none"`
	Version       int         `json:"version" doc:"The highest encoding version that the node supports"`
	Build         string      `json:"build,omitempty"`
	ClockOff      bool        `json:"clock_off,omitempty" doc:"Whether the node's clock is so skewed from the log's time that it would reject writes as the leader"`
	Checkpoint    *Checkpoint `json:"checkpoint,omitempty"`
}

// Checkpoint is the digest of a node's state at one log index.
type Checkpoint struct {
	Index    uint64 `json:"index"`
	Sequence uint64 `json:"sequence"`
	Digest   string `json:"digest"`
}

// Cluster is the cluster as its leader, or another node, sees it.
type Cluster struct {
	ID       string   `json:"id"`
	Leader   string   `json:"leader,omitempty"`
	Term     uint64   `json:"term"`
	Sequence uint64   `json:"sequence"`
	Version  int      `json:"version" doc:"The encoding version in use"`
	Tolerate int      `json:"tolerates" doc:"How many voter failures the cluster can tolerate now. Only the leader reports it"`
	Members  []Member `json:"members"`
}

// Member is one node of a cluster.
type Member struct {
	Name string `json:"name"`
	Role string `json:"role" enum:"leader,voter,joining,forgotten" doc:"A joining node receives the log, and becomes a voter once it has been stable for 10 s"`
	// Instance distinguishes the node from an earlier one with the same name.
	Instance string `json:"instance,omitempty"`
	URL      string `json:"url,omitempty"`
	Address  string `json:"address,omitempty"`
	Healthy  bool   `json:"healthy"`
	// LastIndex and ContactMillis are the values that the node last reported.
	LastIndex     uint64 `json:"last_index,omitempty"`
	ContactMillis int64  `json:"contact_millis" doc:"Milliseconds since the node's last contact with the leader; -1 if unknown"`
	SilentMillis  int64  `json:"silent_millis,omitempty" doc:"Milliseconds since the node last responded to the leader"`
	Version       int    `json:"version,omitempty"`
	Build         string `json:"build,omitempty"`
}

// Join is a request to add a node to the cluster.
type Join struct {
	Cluster string `json:"cluster" doc:"The ID of the cluster that the node expects to join"`
	Node    Node   `json:"node"`
}

// RedeemPath is the route by which a new node gets the cluster's CA. It requires TLS in every mode.
const RedeemPath = "/v1/cluster/ca"

// Redemption uses up a node token.
type Redemption struct {
	Holder string `json:"holder" minLength:"16" maxLength:"128" doc:"A random text that identifies the joining process, which alone may repeat the request"`
}

// ClusterCA is the secret that makes a process a node.
type ClusterCA struct {
	PEM string `json:"pem" doc:"The CA's private key and certificate"`
}

// Transfer is a request to transfer leadership.
type Transfer struct {
	To string `json:"to,omitempty" doc:"The new leader. If empty, the node with the most up-to-date log"`
}

// Verification compares the state digests of all nodes at one log index.
type Verification struct {
	Index    uint64       `json:"index"`
	Sequence uint64       `json:"sequence"`
	Digest   string       `json:"digest" doc:"The leader's state digest"`
	Equal    bool         `json:"equal" doc:"Whether all nodes that responded have the same digest"`
	Nodes    []NodeDigest `json:"nodes"`
}

// NodeDigest is a node's state digest, or the reason why it is unknown.
type NodeDigest struct {
	Name    string `json:"name"`
	Digest  string `json:"digest,omitempty"`
	Problem string `json:"problem,omitempty"`
}

// Node returns the status of the first server that responds, which need not be the leader.
func (c *Client) Node(ctx context.Context) (Node, error) { return get[Node](ctx, c, "/v1/node", nil) }

// Cluster returns the cluster membership.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	return get[Cluster](ctx, c, "/v1/cluster", nil)
}

// RedeemNodeToken exchanges the client's one-time node token for the file of the cluster's CA.
func (c *Client) RedeemNodeToken(ctx context.Context, holder string) ([]byte, error) {
	ca, err := postJSON[ClusterCA](ctx, c, RedeemPath, Redemption{holder})
	return []byte(ca.PEM), err
}

// Join adds a node to the cluster. The node may already be a member.
func (c *Client) Join(ctx context.Context, j Join) (Cluster, error) {
	return postJSON[Cluster](ctx, c, "/v1/cluster/members", j)
}

// Promote makes a joining node a voter immediately.
func (c *Client) Promote(ctx context.Context, name string) (Cluster, error) {
	return postJSON[Cluster](ctx, c, "/v1/cluster/members"+segments(name)+"/vote", struct{}{})
}

// RemoveMember removes a node permanently. A retry after a lost response does not remove a new node that has joined
// under the same name.
func (c *Client) RemoveMember(ctx context.Context, name string) (Cluster, error) {
	before, err := c.Cluster(ctx)
	if err != nil {
		return before, err
	}

	// The request names the member's instance, which a new node of the same name would not have.
	req := request{method: http.MethodDelete, path: "/v1/cluster/members" + segments(name)}
	i := slices.IndexFunc(before.Members, func(m Member) bool { return m.Name == name })
	if i >= 0 {
		req.query = url.Values{"instance": {before.Members[i].Instance}}
	}

	out, err := do[Cluster](ctx, c, req)
	if errors.Is(err, loop.ErrNotFound) && i >= 0 {
		return c.Cluster(ctx) // it was removed, but the response was lost
	}
	return out, err
}

// Transfer transfers leadership. A retry after a lost response does not transfer it a second time.
func (c *Client) Transfer(ctx context.Context, to string) (Cluster, error) {
	before, err := c.Cluster(ctx)
	if err != nil {
		return before, err
	}

	req, err := jsonRequest("/v1/cluster/transfer", Transfer{To: to})
	if err != nil {
		return before, err
	}

	// The request names the current leader, so that the server can recognise a retry.
	req.query = url.Values{"from": {before.Leader}}
	return do[Cluster](ctx, c, req)
}

// ConfirmClock confirms that the leader's clock is correct, even if it disagrees with the log's time.
func (c *Client) ConfirmClock(ctx context.Context) (Cluster, error) {
	return postJSON[Cluster](ctx, c, "/v1/cluster/clock", struct{}{})
}

// Verify compares the states of all nodes.
func (c *Client) Verify(ctx context.Context) (Verification, error) {
	return postJSON[Verification](ctx, c, "/v1/cluster/verify", struct{}{})
}

// Snapshot opens a snapshot of the leader's state; it ends with its SHA-256.
func (c *Client) Snapshot(ctx context.Context) (io.ReadCloser, error) {
	return c.openBody(ctx, request{method: http.MethodGet, path: "/v1/cluster/snapshot"})
}

// Snapshot describes a snapshot of a cluster's state.
type Snapshot struct {
	Cluster  string    `json:"cluster"`
	At       time.Time `json:"at" doc:"The time of the last log entry"`
	Sequence uint64    `json:"sequence"`
	Digest   string    `json:"digest"`
}
