package campaigns

import (
	"context"
	"fmt"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/leader"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/server/httpapi/route"
)

// registerTerms adds the routes that set a campaign's terms: its priority and its deadline.
func (c *routes) registerTerms(to huma.API) {
	route.Add(to, c, c.setPriority,
		route.Post("/v1/campaigns/{name}/priority", "prioritise-campaign",
			"Set a campaign's priority", "Campaigns", api.RoleTuner),
		"Applies to leases from now on; units in flight finish. It does not change which samples the campaign",
		"generates.")

	route.Add(to, c, c.setDeadline,
		route.Post("/v1/campaigns/{name}/deadline", "set-deadline",
			"Set a campaign's deadline", "Campaigns", api.RoleTuner),
		"Unless forced, a deadline that cannot be met is rejected, and the error names the earliest feasible one. A",
		"campaign that misses its deadline keeps running.")
}

// authoriseTerms reserves for operators the terms that take workers from others' campaigns.
func authoriseTerms(ctx context.Context, priority loop.Priority, force bool) error {
	if priority != loop.PriorityHigh && !force {
		return nil
	}
	return route.AccessOf(ctx).Require(api.RoleOperator,
		"set the priority high or force a deadline, which takes workers from other campaigns")
}

func (c *routes) setPriority(ctx context.Context, in *campaignRequest[api.Prioritise]) (api.Campaign, error) {
	priority, err := loop.ParsePriority(in.Body.Priority)
	if err == nil {
		err = authoriseTerms(ctx, priority, false)
	}
	if err != nil {
		return api.Campaign{}, err
	}

	return c.changeTerms(ctx, &state.ChangeTerms{
		Campaign: in.Name,
		Version:  in.Body.Version,
		Priority: &priority,
		Author:   in.Body.Author,
		Reason:   in.Body.Reason,
	})
}

// setDeadline sets a campaign's deadline, or removes it if the request says "none". Repeating the current deadline is
// accepted without a check of its feasibility.
func (c *routes) setDeadline(ctx context.Context, in *campaignRequest[api.SetDeadline]) (api.Campaign, error) {
	if err := authoriseTerms(ctx, loop.PriorityNormal, in.Body.Force); err != nil {
		return api.Campaign{}, err
	}

	command := &state.ChangeTerms{
		Campaign: in.Name,
		Version:  in.Body.Version,
		Deadline: new(int64), // 0 removes the deadline
		Author:   in.Body.Author,
		Reason:   in.Body.Reason,
	}

	if in.Body.Deadline != "none" {
		deadline, err := loop.ParseDeadline(in.Body.Deadline)
		if err == nil && deadline.At == 0 {
			// A relative deadline is not idempotent: a retry would mean a later time.
			err = invalid.Errorf("deadline", "%q is a duration, not a date and time", in.Body.Deadline).
				WithRemedy("for example %s", formatMinute(exampleDeadline()))
		}

		var campaign *loop.Campaign // nil for an unknown campaign, which the state machine reports
		var currentDeadline int64
		c.View(ctx, func(s *state.State) {
			campaign, _ = s.CampaignSpec(in.Name)
			_, currentDeadline = s.Terms(in.Name)
		})
		if err == nil && campaign != nil && deadline.At != currentDeadline {
			err = c.checkDeadline(campaign, deadline.At, in.Body.Force)
		}
		if err != nil {
			return api.Campaign{}, err
		}
		*command.Deadline = deadline.At
	}

	return c.changeTerms(ctx, command)
}

// changeTerms proposes the command for the campaign version that it names or, if that is 0, for the current one.
func (c *routes) changeTerms(ctx context.Context, command *state.ChangeTerms) (api.Campaign, error) {
	return c.amend(ctx, command.Campaign, command.Version,
		func(_ *state.State, _ *state.Campaign, version int) (state.Command, func() error, error) {
			command.Version = version
			return state.Command{ChangeTerms: command}, nil, nil
		})
}

func exampleDeadline() time.Time { return time.Now().UTC().Add(24 * time.Hour).Truncate(time.Minute) }

// checkDeadline rejects a deadline in the past. Unless force is set it also rejects a deadline that cannot be met, and
// names the earliest feasible one, rounded up to the minute. deadline is in Unix microseconds.
func (c *routes) checkDeadline(campaign *loop.Campaign, deadline int64, force bool) error {
	due := time.UnixMicro(deadline)
	now := time.Now()
	if !due.After(now) {
		return invalid.Errorf("deadline", "%s has passed: the server's time is %s", formatMinute(due),
			formatMinute(now)).
			WithRemedy("a later one, for example %s", formatMinute(exampleDeadline()))
	}

	if force {
		return nil
	}
	prognosis, possible := c.Coordinator.AdmitDeadline(campaign, due)
	if prognosis != leader.DeadlineMissed {
		return nil
	}

	return fmt.Errorf("%w: %w", loop.ErrConflict, invalid.Errorf("deadline",
		"%s cannot be kept with the connected workers and their other work; %s can", formatMinute(due),
		formatMinute(possible.Add(time.Minute))).
		WithRemedy("use that deadline, add workers, raise the priority, or override with --force (HTTP: force=true)"))
}

// formatMinute formats a time to the minute.
func formatMinute(at time.Time) string { return at.UTC().Format("2006-01-02T15:04Z") }

// completion converts a campaign's ETA to its API form, or returns nil if there is none.
func completion(c leader.Completion) *api.Completion {
	if c == (leader.Completion{}) {
		return nil
	}

	// The two lists are indexed by the leader's enumerations, whose zero values have no name.
	return &api.Completion{
		Expected: route.ToSecond(c.Expected),
		Earliest: route.ToSecond(c.Earliest),
		Latest:   route.ToSecond(c.Latest),
		Limit: [...]string{
			"", api.LimitWorkers, api.LimitNoWorker, api.LimitMemory, api.LimitOthers,
			api.LimitDeadlines, api.LimitMoney, api.LimitGates, api.LimitLoading,
		}[c.Bottleneck],
		Deadline: [...]string{"", api.DeadlineKept, api.DeadlineAtRisk, api.DeadlineMissed}[c.Deadline],
	}
}
