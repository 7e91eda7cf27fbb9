package code

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"hone/api/code"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/server/httpapi/route"
)

const (
	// linger is how long code stays wanted without a running campaign, as between two seeds.
	linger = 2 * time.Minute
	// pollsPerSecond bounds the load of a large fleet.
	pollsPerSecond = 100
	minInterval    = time.Second
	// forgetAfter is when the last poll of a worker is dropped.
	forgetAfter = 15 * time.Minute
	maxGroups   = 20
)

// fleet is what the leader knows of the workers' code.
type fleet struct {
	mu        sync.Mutex
	polls     map[string]lastPoll // by worker
	requests  map[string]request  // by generator
	wanted    []code.WantedCode
	refreshed time.Time
}

type lastPoll struct {
	code.Poll
	at    time.Time
	token string // its name
}

type request struct {
	attempt int64
	until   time.Time
}

// lock also creates the maps.
func (f *fleet) lock() {
	f.mu.Lock()
	if f.polls == nil {
		f.polls = map[string]lastPoll{}
		f.requests = map[string]request{}
	}
}

// request has workers prepare a generator, and retry if they have failed.
func (f *fleet) request(generator string) {
	f.lock()
	defer f.mu.Unlock()
	f.requests[generator] = request{time.Now().UnixMilli(), time.Now().Add(linger)}
	f.refreshed = time.Time{}
}

// refresh computes wanted, newest first. The caller holds the lock.
func (f *fleet) refresh(s *state.State, now time.Time) {
	maps.DeleteFunc(f.polls, func(_ string, p lastPoll) bool { return now.Sub(p.at) > forgetAfter })
	maps.DeleteFunc(f.requests, func(_ string, r request) bool { return now.After(r.until) })
	f.refreshed = now
	f.wanted = nil

	running := sync.OnceValue(s.RunningGenerators)
	for _, c := range slices.Backward(s.AllCode()) {
		if running()[c.Generator] {
			f.requests[c.Generator] = request{f.requests[c.Generator].attempt, now.Add(linger)}
		}
		if r, isWanted := f.requests[c.Generator]; isWanted {
			f.wanted = append(f.wanted, code.WantedCode{Space: c.Space, Generator: c.Generator, Owner: c.Owner, Attempt: r.attempt})
		}
	}
}

func interval(workers int) time.Duration {
	return max(minInterval, time.Duration(workers)*time.Second/pollsPerSecond)
}

func hasOwn(p *code.Poll, generator string) bool {
	return slices.ContainsFunc(p.Generators, func(name string) bool { return code.IsNamed(generator, name) })
}

func canServe(p *code.Poll, generator, owner string) bool {
	return hasOwn(p, generator) || (owner != "" && slices.Contains(p.Owners, owner))
}

type pollRequest struct {
	Name string `path:"name" example:"gpu-1"`
	Body code.Poll
}

func (c *routes) poll(ctx context.Context, in *pollRequest) (out code.PollResult, _ error) {
	if err := route.AccessOf(ctx).RequireOwner(ctx, route.Worker, in.Name, ""); err != nil {
		return out, err
	}

	f := &c.fleet
	f.lock()
	defer f.mu.Unlock()

	now := time.Now()
	f.polls[in.Name] = lastPoll{in.Body, now, route.Caller(ctx).Name}
	if now.Sub(f.refreshed) >= minInterval {
		c.View(ctx, func(s *state.State) { f.refresh(s, now) }) // every caller of this route sees all spaces
	}

	isServable := func(w code.WantedCode) bool { return canServe(&in.Body, w.Generator, w.Owner) }
	out.Wanted = lists.Head(lists.Filter(f.wanted, isServable), code.MaxWanted)
	out.Millis = interval(len(f.polls)).Milliseconds()
	return out, nil
}

// connected is a worker, with its own generator of the name in question.
type connected struct {
	name  string
	since time.Time
	own   loop.Generator
}

func (c *routes) candidates(ctx context.Context, in *CodePath) (out code.Candidates, err error) {
	var stored state.Code
	c.View(ctx, func(s *state.State) {
		stored, _ = s.Code(in.Generator)
		out.Owner = s.SpaceOwner(in.Name)
		out.IsNeeded = s.RunningGenerators()[in.Generator]
	})
	switch {
	case code.IsIdentity(in.Generator) && stored.Space != in.Name:
		return out, loop.NotFound("generator", "space %s has no code of generator %q", in.Name, in.Generator)
	case stored.Space == "": // the caller asks who would run its code
		stored = state.Code{Generator: in.Generator, Owner: out.Owner}
	}

	var workers []connected
	isOwn := func(g loop.Generator) bool { return !code.IsIdentity(g.Name) && code.IsNamed(in.Generator, g.Name) }
	var generators [][]loop.Generator
	c.Coordinator.ViewAs(ctx, func(_ *state.State, l *coordinator.Leadership) {
		if l == nil {
			return
		}
		for w := range l.EachWorker() {
			workers = append(workers, connected{name: w.Name, since: w.Since})
			generators = append(generators, w.Generators)
		}
	})
	for i := range workers { // not under the leader's lock
		workers[i].own, _ = lists.First(generators[i], isOwn)
	}

	out.LacksFiles = stored.Space != "" && stored.Owner == ""
	out.Groups, out.Others = c.fleet.group(workers, &stored)
	if !isOfSpace(route.Caller(ctx), out.Owner) {
		for i := range out.Groups { // a log may quote the code
			if out.Groups[i].Problem != "" {
				out.Groups[i].Problem = "there is a problem that only the code's owner may read"
			}
		}
	}
	return out, nil
}

// group sorts the workers that could serve some code by their state, and counts those that serve other owners.
func (f *fleet) group(workers []connected, stored *state.Code) (_ []code.CandidateGroup, others int) {
	f.lock()
	defer f.mu.Unlock()

	// A worker reconnects in order to offer a generator, and so may be missing for a moment.
	isConnected := lists.Set(lists.Map(workers, func(w connected) string { return w.name }))
	for name, p := range f.polls {
		if !isConnected[name] && time.Since(p.at) < 2*minInterval {
			workers = append(workers, connected{name: name})
		}
	}
	lists.SortBy(workers, func(w connected) string { return w.name })

	attempt := f.requests[stored.Generator].attempt
	isCurrent := func(r code.Readiness) bool { return r.Generator == stored.Generator && r.Attempt == attempt }
	groups := map[string]code.CandidateGroup{}
	for _, w := range workers {
		p, hasPolled := f.polls[w.name]
		report, hasReported := lists.First(p.Reports, isCurrent)
		g := code.CandidateGroup{Fetches: slices.Contains(p.Owners, stored.Owner), Version: w.own.Version, State: code.Preparing}

		switch {
		case !g.Fetches && w.own.Name == "" && !hasOwn(&p.Poll, stored.Generator):
			others += min(1, len(p.Owners))
			continue
		case hasReported && isConnected[w.name]:
			g.State = report.State
			g.Problem = report.Problem
		case !hasPolled && time.Since(w.since) > 3*interval(len(workers)):
			g.State = code.Unchecked
		}

		// Logs differ in their times and paths, so one stands for all.
		key := fmt.Sprintln(g.State, g.Fetches, g.Version)
		if g.State == code.Differs && len(groups) < maxGroups {
			key += g.Problem
		}
		if first, exists := groups[key]; exists {
			first.Problem = cmp.Or(first.Problem, g.Problem)
			g = first
		}
		g.Count++
		g.Workers = lists.Head(append(g.Workers, w.name), 3)
		groups[key] = g
	}
	return lists.SortedValues(groups), others
}
