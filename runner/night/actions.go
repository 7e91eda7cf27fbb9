package night

import (
	"context"
	"errors"

	"hone/api"
	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/night/steps"
	"hone/runner/project"
	"hone/runner/workspace"
)

// This file has the commands with which a person overrules or audits a loop.

// openByDay opens a project's loop for a person's command.
func openByDay(
	ctx context.Context, options workspace.Options, purpose workspace.Purpose, use func(context.Context, *session, *steps.Loop) error,
) error {
	options.Listen = embedded.AnyFreePort
	opening, err := readProject(ctx, options)
	if err != nil {
		return err
	}
	if err := checkNewServer(&opening); err != nil {
		return err
	}
	if opening.Connection.IsEmbedded() && !project.Exists(embedded.ServerDir) {
		return loop.NotFound("", "this project has had no night on a server of its own: pass its loop's server as --server, or run hone night")
	}
	opening.Purpose = purpose
	return open(ctx, opening, "" /* day */, use)
}

// Act takes a person's action on the model in production, and calls show. It works while a night runs. day names the night
// whose model api.LoopPromote promotes.
func Act(
	ctx context.Context, options workspace.Options, action, day string, by api.Steer, show func(*api.LoopSummary) error,
) error {
	return change(ctx, options, show, func(ctx context.Context, l *steps.Loop) error { return l.Act(ctx, action, day, by) })
}

// Deploy deploys the model that was last promoted or restored, unless that is done, and calls show.
func Deploy(ctx context.Context, options workspace.Options, show func(*api.LoopSummary) error) error {
	return change(ctx, options, show, func(ctx context.Context, l *steps.Loop) error { return l.Deploy(ctx) })
}

// change calls act, and then show unless that has failed.
func change(
	ctx context.Context, options workspace.Options, show func(*api.LoopSummary) error, act func(context.Context, *steps.Loop) error,
) error {
	return openByDay(ctx, options, workspace.ForAction, func(ctx context.Context, s *session, l *steps.Loop) error {
		actErr := act(ctx, l)
		summary, err := summarise(ctx, s.ws, l.History) // a failed deployment has an alert too
		if err := errors.Join(actErr, err); err != nil {
			return err
		}
		return show(summary)
	})
}

// Audited is the output of hone model audit.
type Audited struct {
	Asked int `json:"asked_labels"`
	// Sorting is the folder in which people can sort the photographs.
	Sorting string `json:"sorting_folder"`
}

// Audit asks for the labels of up to count random recent photographs, and calls show.
func Audit(ctx context.Context, options workspace.Options, count int, show func(*Audited) error) error {
	return openByDay(ctx, options, workspace.ForLoop, func(ctx context.Context, s *session, l *steps.Loop) error {
		if !l.Settings.IsScored {
			return s.ws.KeyErrorf("an audit measures a classifier or a detector of boxes, and needs predict, and photographs under nightly")
		}
		if err := s.readClasses(ctx); err != nil {
			return err
		}
		asked, err := l.Audit(ctx, count)
		if err != nil {
			return err
		}
		return show(&Audited{Asked: asked, Sorting: s.mentionSorting(nil)})
	})
}
