package runner

import (
	"context"
	"errors"
	"testing"

	"hone/loop"
	"hone/runner/generation/embedded"
	"hone/runner/project"
	"hone/runner/project/foldertest"
	"hone/tests/await"
)

// These tests of package embedded are here because a binary of their own would take long to link.

func TestAServiceThatEndsByItselfFailsTheCommand(t *testing.T) {
	ctx, fail := context.WithCancelCause(t.Context())

	stop := embedded.Background(ctx, "worker", fail, func(context.Context) error { return nil })
	await.Receive(t, ctx.Done())
	stop()

	if got := context.Cause(ctx).Error(); got != "the worker has stopped" {
		t.Errorf("got the cause %q", got)
	}
}

func TestStoppingAServiceIsNoFailure(t *testing.T) {
	ctx, fail := context.WithCancelCause(t.Context())

	stop := embedded.Background(ctx, "worker", fail, func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
	stop()

	if ctx.Err() != nil {
		t.Errorf("the command failed with %v", context.Cause(ctx))
	}
}

func TestLockingAProjectForgetsTheAddressOfAKilledRunAndExcludesOthers(t *testing.T) {
	foldertest.EnterEmptyProject(t)
	embedded.PublishAddress("http://killed.test")

	lock, err := embedded.Lock(new(project.Project))
	foldertest.Must(t, err)
	defer lock.Close()
	_, err = embedded.Lock(new(project.Project))

	if embedded.PublishedAddress() != "" || !errors.Is(err, loop.ErrConflict) {
		t.Errorf("got the address %q and the error %v, want none and a conflict", embedded.PublishedAddress(), err)
	}
}
