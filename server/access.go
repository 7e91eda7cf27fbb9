package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/dataset/lake"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/ca"
	"hone/server/httpapi/access"
	"hone/server/httpapi/route"
)

// OperatorTokenPath returns the file of the cluster's first token, which only the node that created it has.
func OperatorTokenPath(data string) string { return filepath.Join(data, "operator.token") }

// newGuard returns the node's access control. A server requires tokens if and only if it has a CA.
func newGuard(
	coord *coordinator.Coordinator, store *lake.Lake, secure *nodeTLS, dir, auditLog string, log *slog.Logger,
) *access.Guard {
	o := access.Options{Coordinator: coord, Lake: store, Logger: log}
	if secure != nil {
		o.Authority = secure.authority
		o.LogOnly = secure.options.Migrating
		o.SSO = secure.options.SSO
		o.AuditLog = cmp.Or(auditLog, filepath.Join(dir, "audit.jsonl"))
		o.AuditPosition = filepath.Join(dir, "audit.position")
	}

	if o.LogOnly {
		log.Warn("--log-only: any client that can connect still has full access; restart without the flag once the log reports no more refusals")
	}
	return access.New(o)
}

// nameAuthoriser checks the names with which workers and gate machines connect.
type nameAuthoriser struct{}

// Authorise returns a rejection as a *loop.Error, which workers and gate machines do not retry.
func (nameAuthoriser) Authorise(ctx context.Context, name string) error {
	// The last argument would be the owner that the request declares. A connection declares none.
	err := route.AccessOf(ctx).RequireOwner(ctx, route.Worker, name, "")
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusForbidden {
		return &loop.Error{Problem: p.Detail}
	}
	return err
}

// firstToken creates the first operator's token, on the node that leads a secure cluster while it has none.
type firstToken struct {
	secure    *nodeTLS
	coord     *coordinator.Coordinator
	path, url string
	log       *slog.Logger
	// ready is closed once the cluster has a token, or needs none.
	ready chan struct{}
}

func newFirstToken(secure *nodeTLS, coord *coordinator.Coordinator, dir, url string, log *slog.Logger) *firstToken {
	return &firstToken{
		secure: secure,
		coord:  coord,
		path:   OperatorTokenPath(dir),
		url:    url,
		log:    log,
		ready:  make(chan struct{}),
	}
}

// wait gives the first token time to be created, so that a server is announced only when it can be used.
func (f *firstToken) wait(ctx context.Context) {
	select {
	case <-f.ready:
	case <-ctx.Done():
	case <-time.After(5 * time.Second): // other nodes may have to be upgraded first
	}
}

func (f *firstToken) run(ctx context.Context) error {
	if f.secure != nil {
		if err := f.create(ctx); err != nil {
			return err
		}
	}
	close(f.ready)
	<-ctx.Done()
	return ctx.Err()
}

// create returns once the cluster has a token, from this node or another. It saves the token before it proposes it, so
// that a crash cannot lose the cluster's only token. The file gets its final name only after the commit, because
// scripts use the token as soon as they see the file.
func (f *firstToken) create(ctx context.Context) error {
	token, err := f.pendingToken()
	if err != nil {
		return fmt.Errorf("read the operator's token from %s: %w", f.pendingPath(), err)
	}

	node := f.coord.Node()
	token.Servers = []string{withTLS(f.url)}
	token.Pins = f.secure.authority.Pins()
	command := state.CreateTokens{
		First: true,
		Tokens: []state.Token{{
			ID:           token.ID,
			Name:         "operator",
			Role:         string(api.RoleOperator),
			Hash:         token.Hash(),
			ReadOnlyHash: token.ReadOnly().Hash(),
		}},
	}

	authoredCtx := replica.WithRequest(ctx, func() state.Request {
		return state.Request{Author: state.SystemAuthor, Operation: "create-tokens", Kind: "token", Name: "operator"}
	})

	// Poll until the cluster has a token. Only while it leads does this node propose its own.
	for warned := false; ; {
		var hasTokens, hasOurToken bool
		node.View(func(s *state.State) {
			_, hasOurToken = s.Token(token.ID)
			hasTokens = s.HasTokens()
		})
		if hasOurToken {
			return os.Rename(f.pendingPath(), f.path)
		}
		if hasTokens {
			_ = os.Remove(f.pendingPath()) // it exists if another leader was first, and was never valid
			return nil
		}

		delay := 50 * time.Millisecond
		if _, leads := f.coord.LeadsSince(); leads {
			if err := ca.WriteSecret(f.pendingPath(), []byte(token.Encode()+"\n")); err != nil {
				return fmt.Errorf("write the operator's token: %w", err)
			}

			_, err := node.Propose(authoredCtx, state.Command{CreateTokens: &command})
			if err == nil {
				continue
			}

			// A conflict can last, for example until the other nodes are upgraded, so poll more slowly.
			if errors.Is(err, loop.ErrConflict) {
				delay = time.Second
				if !warned {
					f.log.Warn("cannot create the operator's token yet", "error", err)
				}
				warned = true
			}
		}

		if !wait.Sleep(ctx, delay) {
			return ctx.Err()
		}
	}
}

// pendingPath returns the file that has the token until it is committed.
func (f *firstToken) pendingPath() string { return f.path + ".pending" }

// pendingToken returns the token that an interrupted start may have proposed, or else a new one.
func (f *firstToken) pendingToken() (api.Token, error) {
	text, err := os.ReadFile(f.pendingPath())
	if errors.Is(err, os.ErrNotExist) {
		return api.GenerateToken(), nil
	}
	if err != nil {
		return api.Token{}, err
	}
	return api.ParseToken(string(text))
}
