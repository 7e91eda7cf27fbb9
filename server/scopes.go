package server

import (
	"context"
	"fmt"
	"time"

	"hone/analytics"
	"hone/coordinator"
	"hone/coordinator/replica"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/server/alerts"
	"hone/server/changes"
	"hone/server/experiments"
	"hone/server/history"
	"hone/server/httpapi/route"
)

// scope returns the spaces and assets that a request's caller may see, or nil if it sees all (C39).
func (w *lateCoordinator) scope(ctx context.Context) (scope *analytics.Scope) {
	w.Node().View(func(s *state.State) { scope = scopeOf(s, route.AccessOf(ctx).CanSee) })
	if scope != nil {
		scope.Records = func() loop.Records { return w.recordsFor(ctx) }
	}
	return scope
}

// Records returns the records of the whole state.
func (w *lateCoordinator) Records() loop.Records { return w.recordsFor(context.Background()) }

// recordsFor returns the records that a request's caller may see.
func (w *lateCoordinator) recordsFor(ctx context.Context) (r loop.Records) {
	w.Node().ViewAs(ctx, func(s *state.State) { r = coordinator.RecordsOf(s) })
	w.Publisher().AddUnrecordedDigests(r.Datasets)
	r.Experiments = func() (all, arms, runs []map[string]any) {
		w.Node().ViewAs(ctx, func(s *state.State) { all, arms, runs = experiments.Tables(s) })
		return all, arms, runs
	}
	r.Changes = func() []map[string]any {
		var rows func() []map[string]any
		w.Node().ViewAs(ctx, func(s *state.State) { rows = changes.Read(s) })
		return rows()
	}
	r.Alerts = func() (rows []map[string]any) {
		w.Node().ViewAs(ctx, func(s *state.State) { rows = alerts.Table(s.Alerts()) })
		return rows
	}
	r.ModelHistory = func(query context.Context) ([]map[string]any, error) {
		var lines []*history.Line
		w.Node().ViewAs(ctx, func(s *state.State) { lines = history.Lines(s) })
		return w.history.Table(query, lines)
	}
	return r
}

// scopeOf returns a reader's scope without its records, or nil if it sees everything. Readers that see the private
// data of the same owners are one audience. The owner of a public space is "".
func scopeOf(s *state.State, canSee func(owner string) bool) *analytics.Scope {
	scope := &analytics.Scope{Sequence: s.Sequence()}
	var owners []string
	all := s.Spaces()

	for _, version := range all {
		owner := s.PrivateTo(route.Space, version.Space.Name)
		if !canSee(owner) {
			continue
		}
		scope.Spaces = append(scope.Spaces, version.Space.Name)
		if owner == "" {
			scope.Public = append(scope.Public, version.Space.Name)
		} else {
			owners = append(owners, owner)
		}
	}

	withAssets := lists.Filter(s.OwnersOfPrivateAssets(), canSee)
	if len(scope.Spaces) == len(all) && len(withAssets) == len(s.OwnersOfPrivateAssets()) {
		return nil
	}

	scope.Owners = lists.SortedKeys(lists.Set(append(owners, withAssets...)))
	scope.Audience = fmt.Sprintf("%q", scope.Owners)
	return scope
}

// prepareEvery is how often the leader checks that the teams' copies of the view are ready.
const prepareEvery = 5 * time.Second

// prepareScopes keeps the copies of the view ready for the members of each single owner.
func prepareScopes(ctx context.Context, node *replica.Node, view *analytics.View) error {
	for wait.Sleep(ctx, prepareEvery) {
		// A team is the owner of a private space; "" stands for readers who see only the public spaces.
		teams := map[string]bool{}
		node.View(func(s *state.State) {
			for _, v := range s.Spaces() {
				teams[s.PrivateTo(route.Space, v.Space.Name)] = true
			}
		})

		for team := range teams {
			var scope *analytics.Scope
			node.View(func(s *state.State) {
				scope = scopeOf(s, func(owner string) bool { return owner == "" || owner == team })
			})
			if scope != nil && node.Leading() {
				_ = view.Prepare(ctx, *scope) // a query would meet the error again, and report it
			}
		}
	}

	return ctx.Err()
}
