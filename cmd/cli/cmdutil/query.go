package cmdutil

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
)

// Query returns the action of a command that has no arguments, and prints the response to one request.
func Query[T any](request func(*api.Client, context.Context) (T, error), plain func(io.Writer, *T)) cli.ActionFunc {
	return NoArgs(func(ctx context.Context, cmd *cli.Command) error {
		result, err := request(NewClient(cmd), ctx)
		return ShowResult(cmd, result, err, plain)
	})
}

// QueryList is [Query] for a response that is a list.
func QueryList[T any](
	request func(*api.Client, context.Context) ([]T, error), plain func(io.Writer, []T),
) cli.ActionFunc {
	return NoArgs(func(ctx context.Context, cmd *cli.Command) error {
		list, err := request(NewClient(cmd), ctx)
		return ShowList(cmd, list, err, plain)
	})
}
