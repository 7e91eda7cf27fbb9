package night

import (
	"context"
	"path/filepath"
	"slices"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
)

// This file finds the photographs that Hone decodes, but on which the project's own decoder fails.

// maxSearchCalls bounds the calls of predict in one search. One among 500 photographs needs 20.
const maxSearchCalls = 40

// predictOn runs the command predict on some photographs, and returns the path of its table.
func (e *evaluator) predictOn(ctx context.Context, night *api.Night, photographs plan.Log) (string, error) {
	dir := filepath.Join(e.stateDir, "to-predict")
	defer filetree.RemoveAll(dir) //nolint:errcheck // the next call removes what is left
	if err := files.Link(dir, photographs); err != nil {
		return "", err
	}
	return predict(ctx, e.session, night, dir)
}

// predictReadable is like predictOn, but leaves out the photographs that make the command fail, and marks them.
func (e *evaluator) predictReadable(
	ctx context.Context, night *api.Night, photographs plan.Log,
) (path string, readable plan.Log, err error) {
	isReadable := func(p *plan.Photograph) bool { return !p.IsUnreadable }
	readable = lists.Filter(photographs, isReadable)
	if len(readable) == 0 {
		return "", nil, nil
	}
	path, failure := e.predictOn(ctx, night, readable)
	if failure == nil || ctx.Err() != nil {
		return path, readable, failure
	}

	unreadable := plan.Culprits(readable, maxSearchCalls, func(some plan.Log) bool {
		_, err := e.predictOn(ctx, night, some)
		return err != nil
	})
	if len(unreadable) == 0 || ctx.Err() != nil {
		return "", nil, failure
	}

	readable = lists.Filter(readable, func(p *plan.Photograph) bool { return !slices.Contains(unreadable, p) })
	path, err = e.predictOn(ctx, night, readable)
	if err != nil { // the cause is not in those photographs
		return "", nil, err
	}
	for _, p := range unreadable {
		p.IsUnreadable = true
	}
	e.warnOfUnreadable(unreadable, failure)
	return path, readable, nil
}

func (e *evaluator) warnOfUnreadable(unreadable plan.Log, failure error) {
	names := lists.Map(unreadable, func(p *plan.Photograph) string {
		example, _ := queuename.Parse(p.Example) // List has written it
		return example.Name
	})
	e.ws.Warnf("Left out %s on which predict fails: %s. The error was: %v.", humanize.Count(len(names), "photograph"),
		humanize.Printable(humanize.List(humanize.Abbreviate(names, 5))), failure)
}
