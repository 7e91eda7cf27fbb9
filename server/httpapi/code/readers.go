package code

import (
	"context"
	"slices"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/server/httpapi/route"
)

// This file decides who may read code, among the callers that see its space (C44).

// pollPatience is how long a request waits for its worker's poll, which a new leader has yet to receive.
const pollPatience = 5 * time.Second

// isOfSpace reports whether a caller belongs to a space's owner, or may send code to that space.
func isOfSpace(caller api.Caller, owner string) bool {
	return slices.Contains(caller.Owners, owner) || (caller.Has(api.RoleTuner) && caller.Owns(owner))
}

// authoriseManifest also admits the runs that continue an experiment, and the workers that compare their own files.
func (c *routes) authoriseManifest(ctx context.Context, stored *state.Code) error {
	var owner string
	c.View(ctx, func(s *state.State) { owner = s.SpaceOwner(stored.Space) })
	if isOfSpace(route.Caller(ctx), owner) {
		return nil
	}
	return c.authorise(ctx, stored.Owner, func(p *code.Poll) bool { return canServe(p, stored.Generator, stored.Owner) })
}

func (c *routes) authoriseFiles(ctx context.Context, stored *state.Code) error {
	return c.authorise(ctx, stored.Owner, func(p *code.Poll) bool { return slices.Contains(p.Owners, stored.Owner) })
}

// authorise admits an owner's tokens, operators, and workers. The token of other owners' workers needs a poll that
// asks for the code.
func (c *routes) authorise(ctx context.Context, owner string, asks func(*code.Poll) bool) error {
	caller := route.Caller(ctx)
	if slices.Contains(caller.Owners, owner) {
		return nil
	}
	if caller.Role == api.RoleWorker && (caller.Owns(owner) || c.fleet.awaitPoll(ctx, caller.Name, asks)) {
		return nil
	}
	return route.AccessOf(ctx).Require(api.RoleOperator, "read the code of another owner")
}

// awaitPoll reports whether the last poll of any worker with a token meets a condition, now or soon.
func (f *fleet) awaitPoll(ctx context.Context, token string, meets func(*code.Poll) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, pollPatience)
	defer cancel()
	for !f.hasPoll(token, meets) {
		if !wait.Sleep(ctx, minInterval/2) {
			return false
		}
	}
	return true
}

func (f *fleet) hasPoll(token string, meets func(*code.Poll) bool) bool {
	f.lock()
	defer f.mu.Unlock()
	for _, p := range f.polls {
		if p.token == token && time.Since(p.at) < forgetAfter && meets(&p.Poll) {
			return true
		}
	}
	return false
}
