package route

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/budget"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/coordinator/webhook"
	"hone/loop"
	"hone/server/experiments"
	"hone/server/history"
)

// Options holds the dependencies of the routes.
type Options struct {
	Coordinator *coordinator.Coordinator
	Gates       Gates
	Staging     Staging
	Objects     Objects
	Samples     Samples
	Queries     Queries
	Assets      Assets
	Logger      *slog.Logger
	// TrustedQueries runs SQL that has no user's expression, without a sandbox and without hiding private spaces. The
	// default is Queries.
	TrustedQueries Queries
	// Responses returns the number of HTTP responses by status. It may be nil.
	Responses func() map[int]uint64
	// Refusals returns the number of refused requests by reason. It may be nil.
	Refusals func() map[string]uint64
	// Disk returns the cached disk usage, or nil. It may be nil.
	Disk func() *api.Disk
	// Problems says, for each part of this node, why it fails, or "". The default reports no parts.
	Problems func() map[string]string
	// Webhooks sends the announcements. If it is nil, webhooks can be stored, but nothing is sent.
	Webhooks *webhook.Announcer
	// Judge computes the verdicts of experiments. The default stores none.
	Judge *experiments.Judge
	// History reads the real results of model lines.
	History *history.Reader
	// Descriptions may be nil.
	Descriptions Descriptions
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
	// CodeOffers connects the routes of code with those of autoscalers.
	CodeOffers CodeOffers
}

// NewServer returns the server for these dependencies. Without a logger, it discards its log.
func NewServer(o Options) *Server {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Problems == nil {
		o.Problems = func() map[string]string { return nil }
	}
	o.TrustedQueries = cmp.Or(o.TrustedQueries, o.Queries)
	if o.Judge == nil {
		o.Judge = experiments.NewJudge(o.Coordinator.Node(), o.Queries, o.Logger)
	}
	return &Server{Options: o, Node: o.Coordinator.Node()}
}

// View calls read with the part of the state that the caller may see (C39). The test TestHandlersReadTheCallersViewC39
// lists the few functions that may read all of it.
func (c *Server) View(ctx context.Context, read func(*state.State)) { c.Node.ViewAs(ctx, read) }

// Hidden reports whether a name is private, and the caller may not see it. Its resource need not exist yet.
func (c *Server) Hidden(ctx context.Context, kind Kind, name string) bool {
	var owner string
	c.Node.View(func(s *state.State) { owner = s.PrivateTo(kind, name) })
	return !AccessOf(ctx).CanSee(owner)
}

// Budgets returns the status of the budgets that the caller may see. The installation's includes all spending.
func (c *Server) Budgets(ctx context.Context) (visible []budget.Status) {
	c.Coordinator.Budgets(ctx, func(ledger *budget.Ledger) {
		visible = slices.DeleteFunc(ledger.Statuses, func(b budget.Status) bool { return b.Confidential })
	})
	return visible
}

// DatasetVersion returns a version of a dataset, or the latest if version is 0.
func (c *Server) DatasetVersion(ctx context.Context, name string, version int) (d state.DatasetVersion, err error) {
	c.Node.View(func(s *state.State) { // View would filter all resources, for every download
		var ok bool
		d, ok = s.Dataset(name, version)
		if !ok || !AccessOf(ctx).CanSee(s.PrivateTo(Dataset, name)) {
			d = state.DatasetVersion{}
			err = DatasetNotFound(c.Node.Visible(ctx, s), name, version)
		}
	})
	return d, err
}

// DatasetNotFound returns the error for a missing dataset version. That of a deleted one has the status 410, because
// clients wait for a version that is not found. A dataset without versions is not found, since it may get new ones.
func DatasetNotFound(s *state.State, name string, version int) error {
	missing := s.DatasetNotFound(name, version)
	if version != 0 && s.DeletionOf(name, version) != nil {
		return api.NewProblem(http.StatusGone, missing.Err.Problem)
	}
	return *missing
}

// ReadableVersion is like [Server.DatasetVersion], for a request that reads the version's records (C31).
func (c *Server) ReadableVersion(ctx context.Context, name string, version int) (state.DatasetVersion, error) {
	d, err := c.DatasetVersion(ctx, name, version)
	if err == nil && d.Protected() {
		err = AccessOf(ctx).ReadProtected(name)
	}
	return d, err
}

// CheckNotExpired rejects a request for the samples of a version that has expired (C50).
func CheckNotExpired(d *state.DatasetVersion) error {
	if !d.Expired {
		return nil
	}
	return api.NewProblem(http.StatusGone, fmt.Sprintf(
		"the samples of %s@%d have expired, because campaign %s has keep_rounds: use one of its last two versions",
		d.Name, d.Version, d.Campaign))
}

// SampleNotFound returns the error for a digest that [Samples.Locate] omits.
func (c *Server) SampleNotFound(ctx context.Context, digest loop.Digest) error {
	rows, err := c.Samples.SamplesByDigest(ctx, []loop.Digest{digest}, 0 /* atLeast */)
	if err != nil {
		return err
	}

	err = loop.NotFound("digest", "there is no committed sample %s", digest)
	c.View(ctx, func(s *state.State) {
		if len(rows) > 0 && s.HasExpired(rows[0].Campaign, rows[0].Name) {
			err = api.NewProblem(http.StatusGone, fmt.Sprintf("the sample %s has expired with round %d of campaign %s",
				digest, rows[0].Name.Round, rows[0].Campaign))
		}
	})
	return err
}

// VersionWithDigest is like [Server.ReadableVersion], for a request that needs the digest of the manifest (C26).
func (c *Server) VersionWithDigest(ctx context.Context, name string, version int) (state.DatasetVersion, error) {
	d, err := c.ReadableVersion(ctx, name, version)
	if err == nil {
		err = c.Coordinator.Publisher().CompleteDigest(ctx, &d)
	}
	return d, err
}

// Scenarios returns the scenarios of a campaign's samples in a version of its space, as far as the caller may see them.
func (c *Server) Scenarios(ctx context.Context, campaign string, spaceVersion int) *coordinator.Scenarios {
	view := func(read func(*state.State)) { c.View(ctx, read) }
	return &coordinator.Scenarios{View: view, Campaign: campaign, SpaceVersion: spaceVersion}
}

// WhyNotReplaced says why nothing replaces one of these samples if it is withdrawn now, or returns "".
func (c *Server) WhyNotReplaced(ctx context.Context, samples ...state.RevokedSample) (why string) {
	c.Coordinator.ViewAs(ctx, func(view *state.State, l *coordinator.Leadership) {
		for i := 0; i < len(samples) && why == ""; i++ {
			why = l.WhyNotReplaced(view, samples[i].Campaign, samples[i].Name.Round)
		}
	})
	return why
}
