package embedded

import (
	"context"
	"errors"
	"testing"

	"hone/loop"
	"hone/runner/project"
	"hone/runner/project/foldertest"
)

func TestAServiceThatEndsByItselfFailsTheCommand(t *testing.T) {
	ctx, fail := context.WithCancelCause(t.Context())

	stop := Background(ctx, "worker", fail, func(context.Context) error { return nil })
	<-ctx.Done()
	stop()

	if got := context.Cause(ctx).Error(); got != "the worker has stopped" {
		t.Errorf("got the cause %q", got)
	}
}

func TestStoppingAServiceIsNoFailure(t *testing.T) {
	ctx, fail := context.WithCancelCause(t.Context())

	stop := Background(ctx, "worker", fail, func(ctx context.Context) error {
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
	PublishAddress("http://killed.test")

	lock, err := Lock(new(project.Project))
	foldertest.Must(t, err)
	defer lock.Close()
	_, err = Lock(new(project.Project))

	if PublishedAddress() != "" || !errors.Is(err, loop.ErrConflict) {
		t.Errorf("got the address %q and the error %v, want none and a conflict", PublishedAddress(), err)
	}
}
