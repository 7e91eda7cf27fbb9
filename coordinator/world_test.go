package coordinator_test

import (
	"testing"

	"hone/coordinator"
	"hone/tests/coordinatortest"
)

// world is a [coordinatortest.World] of which some tests here ask more.
type world struct{ *coordinatortest.World }

func inWorld(t *testing.T, o coordinator.Options, test func(t *testing.T, w *world)) {
	t.Helper()
	coordinatortest.In(t, o, func(t *testing.T, w *coordinatortest.World) { test(t, &world{w}) })
}

func asked[T any](w *world, method, path, body string) T {
	w.T.Helper()
	return coordinatortest.Asked[T](w.World, method, path, body)
}
