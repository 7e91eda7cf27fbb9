package access

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/deletionlog"
	"hone/coordinator/replica"
	"hone/server/ca"
	"hone/server/httpapi/route"
	"hone/server/sso"
)

// Options configure a Guard.
type Options struct {
	Coordinator *coordinator.Coordinator
	// Authority is the cluster's CA. Without one the server has no tokens, and every caller is an operator.
	Authority *ca.Authority
	// SingleUser is set if a server without tokens accepts only the connections of its own user, and of root.
	SingleUser bool
	// LogOnly logs what would be refused, and allows it. The routes that grant access are enforced all the same.
	LogOnly bool
	// Lake, if set, gets a record of each revoked token.
	Lake deletionlog.Store
	// SSO enables single sign-on. It needs an Authority.
	SSO *sso.Config
	// AuditLog is the file to which the audit log is appended, or "". The file AuditPosition records how far it goes.
	AuditLog, AuditPosition string
	Logger                  *slog.Logger
}

// Guard enforces a node's access rules. It is safe for concurrent use.
type Guard struct {
	Options
	node *replica.Node
	// derived holds the tokens that are derived from the CA's key, by ID. All other tokens are in the replicated state.
	derived    map[string]derivedToken
	cookieName string
	cookieKey  [32]byte
	// operations returns all routes, and publicRoutes is true for "METHOD PATH" of those that need no token.
	operations   func() []*huma.Operation
	publicRoutes func() map[string]bool
	// leaderSeenAt is when this node last knew of a leader; the zero time until it first does.
	leaderSeenAt atomic.Pointer[time.Time]
	// refusals and reads count repeated events for the server's log and the audit file. connections has the requests
	// in progress, which end with their credentials, and codes the unused sign-in codes.

	refusals    refusalLog
	reads       repeatCounter[auditLine]
	connections connections
	codes       codeStore
	// posts has the posts of rows that the audit log has recorded in this hour.
	posts repeatCounter[postKey]
	// lastAudited is the latest change in the audit file, or nil if it has to be looked up. Only Run uses it.
	lastAudited *auditLine
}

// New returns a guard. Call [Guard.Register] before it serves requests.
func New(o Options) *Guard {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	g := &Guard{
		Options:    o,
		cookieName: cookieName(""),
		node:       o.Coordinator.Node(),
		refusals:   refusalLog{log: o.Logger, total: map[reason]uint64{}},
		codes:      codeStore{issued: map[[32]byte]signInCode{}},
	}
	g.leaderSeenAt.Store(new(time.Time))

	if o.Authority != nil {
		g.cookieName = cookieName(g.node.Cluster())
		g.derived = derivedTokens(o.Authority)
		g.cookieKey = o.Authority.Key("session cookies")
	}
	return g
}

// routes has the handlers of this package.
type routes struct {
	*route.Server
	guard *Guard
}

// Register adds the routes for tokens, owners and sessions.
func (g *Guard) Register(humaAPI huma.API) {
	g.operations = sync.OnceValue(func() []*huma.Operation { return Operations(humaAPI.OpenAPI()) })
	g.publicRoutes = sync.OnceValue(func() map[string]bool {
		public := map[string]bool{}
		for _, o := range g.operations() {
			public[o.Method+" "+o.Path] = allows(api.RoleAnyone, o)
		}
		return public
	})

	c := &routes{route.NewServer(route.Options{Coordinator: g.Coordinator, Logger: g.Logger}), g}
	c.registerTokens(humaAPI)
	c.registerOwners(humaAPI)
	c.registerSessions(humaAPI)
}

// Operations returns all operations of an API.
func Operations(document *huma.OpenAPI) (all []*huma.Operation) {
	for _, item := range document.Paths {
		for _, o := range [...]*huma.Operation{item.Get, item.Head, item.Post, item.Put, item.Patch, item.Delete} {
			if o != nil {
				all = append(all, o)
			}
		}
	}
	return all
}

const (
	// sweepInterval bounds how long a connection outlives its token, or its right to see a space.
	sweepInterval = time.Second
	// leaderlessLimit is how long a node without a leader trusts its copy of the tokens.
	leaderlessLimit = time.Minute
)

// Run ends the connections of revoked and expired tokens, writes the audit file, and logs the counts of refusals,
// until ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	defer g.refusals.flush()
	defer g.reads.flush(g.writeRead)

	if g.Authority == nil {
		<-ctx.Done()
		return ctx.Err()
	}
	auditErr := g.writeChanges()
	if auditErr != nil {
		return fmt.Errorf("--audit-log: %w", auditErr)
	}

	sweep := time.Tick(sweepInterval)
	flush := time.Tick(time.Minute)
	hour := time.Tick(time.Hour)
	for {
		select {
		case <-sweep:
			if _, known := g.node.Leader(); known {
				g.leaderSeenAt.Store(new(time.Now()))
			}
			g.connections.sweep(g.hasEnded)
			auditErr = g.writeChanges()
		case <-hour:
			g.posts.flush(func(postKey, uint64) {}) // discard the counts, so that the next posts are recorded again
		case <-flush:
			g.refusals.flush()
			g.reads.flush(g.writeRead)
			if auditErr != nil {
				g.Logger.Error("cannot write changes to the audit file; retrying", "error", auditErr)
			}
		case <-ctx.Done():
			return cmp.Or(g.writeChanges(), ctx.Err())
		}
	}
}

// Refusals returns the number of refusals so far, by reason. It includes those that were only logged.
func (g *Guard) Refusals() map[string]uint64 { return g.refusals.totals() }

// Filter is the middleware that authenticates a request before it is routed to the leader. It does not check roles.
// Pages outside the API pass: they get their data from the API.
func (g *Guard) Filter(next http.Handler) http.Handler {
	if g.Authority == nil {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hasToken(r.URL) {
			g.refusals.add(refusal{reason: tokenInURL, client: r.RemoteAddr})
			route.WriteProblem(w, api.NewProblem(http.StatusBadRequest,
				"the URL contains a token, which proxies and browsers record: revoke it, and send tokens only in the Authorization header"))
			return
		}

		caller, authFailure := g.authenticate(r)
		enforced := !g.LogOnly

		// Reject a failed authentication, unless a follower does not know the token: it may not have applied it yet.
		failed := authFailure != "" && (authFailure != unknownToken || g.leads())
		if enforced && failed && g.needsToken(r) {
			g.refusals.add(refusal{reason: authFailure, client: r.RemoteAddr, token: caller.Name})
			writeRefusal(w, unauthenticated(authFailure))
			return
		}

		// Register the request, so that it ends when its credential does.
		mayBeValid := caller.TokenID != "" && (authFailure == "" || authFailure == unknownToken)
		if enforced && mayBeValid && !slices.Contains(sessionPaths, r.URL.Path) {
			var done func()
			w, r, done = g.connections.addRequest(caller.credential(), w, r)
			defer done()
		}
		next.ServeHTTP(w, r)
	})
}

// sessionPaths may end the credential that they are requested with, and must respond all the same.
var sessionPaths = []string{"/v1/session", "/logout", "/login/sso"}

// needsToken reports whether a request is for a route of the API that is not public.
func (g *Guard) needsToken(r *http.Request) bool {
	inAPI := strings.HasPrefix(r.URL.Path, "/v1/") || r.URL.Path == "/metrics"
	return inAPI && !g.publicRoutes()[r.Method+" "+r.URL.Path]
}

func (g *Guard) leads() bool {
	_, leads := g.Coordinator.LeadsSince()
	return leads
}

// isolated reports whether this node may have missed a revocation long ago, or while it was stopped.
func (g *Guard) isolated() bool {
	if time.Since(*g.leaderSeenAt.Load()) < leaderlessLimit {
		return false
	}
	_, known := g.node.Leader()
	return !known
}

// tokenText is long enough not to match a mere mention of the prefix, as in a query.
var tokenText = regexp.MustCompile(api.TokenPrefix + `[A-Za-z0-9_-]{40}`)

// hasToken reports whether the URL's path or query contains a token.
func hasToken(u *url.URL) bool {
	query, err := url.QueryUnescape(u.RawQuery)
	if err != nil {
		query = u.RawQuery
	}
	return tokenText.MatchString(u.Path) || tokenText.MatchString(query)
}

// AdmitReader authenticates a Flight SQL call by the value of its authorization header. The returned context ends
// with the token, or when a space becomes hidden from it. The caller must call done. The error is an [*api.Problem].
func (g *Guard) AdmitReader(
	ctx context.Context, authorization, client string,
) (_ context.Context, done func(), err error) {
	if g.Authority == nil {
		return ctx, func() {}, nil
	}

	caller, authFailure := g.verify(bearer(authorization))
	r := &request{
		guard:     g,
		caller:    caller,
		client:    client,
		operation: "flight-sql",
		logOnly:   g.LogOnly,
	}

	const stale = true // any node serves Flight SQL from its own state, which may lag behind the leader's
	if p := r.admit(authFailure, []api.Role{api.RoleViewer}, stale); p != nil {
		return nil, nil, p
	}

	r.beginSearch() // a query may read every space that the caller sees, so audit the private ones
	ctx, cancel := context.WithCancel(route.WithAccess(ctx, r))
	if g.LogOnly {
		return ctx, cancel, nil
	}

	cred := caller.credential()
	cred.reader = r
	remove := g.connections.add(cred, cancel)
	return ctx, func() {
		remove()
		cancel()
	}, nil
}

func writeRefusal(w http.ResponseWriter, p *api.Problem) {
	if p.Status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Bearer realm="hone"`)
	}
	route.WriteProblem(w, p)
}
