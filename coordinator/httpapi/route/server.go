package route

import (
	"fmt"
	"log/slog"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/coordinator/webhook"
	"hone/loop"
)

// Options holds the dependencies of the routes.
type Options struct {
	Coordinator *coordinator.Coordinator
	Gates       Gates
	Staging     Staging
	Objects     Objects
	Samples     Samples
	Queries     Queries
	Logger      *slog.Logger
	// Responses returns the number of HTTP responses by status. It may be nil.
	Responses func() map[int]uint64
	// Disk returns the cached disk usage, or nil. It may be nil.
	Disk func() *api.Disk
	// Webhooks sends the announcements. If it is nil, webhooks can be stored, but nothing is sent.
	Webhooks *webhook.Announcer
	// Version is the build version.
	Version string
	// Started is when the node started. The status route reports the uptime from it.
	Started time.Time
	// CA is the file of a secure cluster's CA, with its private key, for joining nodes.
	CA []byte
}

// Server is the node that the routes act on. Each resource package embeds it in the receiver of its handlers.
type Server struct {
	Options
	// Node is the coordinator's Raft node.
	Node *replica.Node
}

// NewServer returns the server for these dependencies. Without a logger, it discards its log.
func NewServer(o Options) *Server {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Server{Options: o, Node: o.Coordinator.Node()}
}

// DatasetVersion returns a version of a dataset, or the latest if version is 0.
func (c *Server) DatasetVersion(name string, version int) (d state.DatasetVersion, err error) {
	c.Node.View(func(s *state.State) {
		var ok bool
		if d, ok = s.Dataset(name, version); !ok {
			err = loop.NotFound("dataset", "there is no dataset %s", strings.TrimSuffix(fmt.Sprintf("%s@%d", name, version), "@0"))
		}
	})
	return d, err
}
