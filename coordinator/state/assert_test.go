package state

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hone/loop"
)

// failer is a *testing.T, a *testing.B or a *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

// The assertions call Helper only when they fail, because the property tests make millions of them.

func wantEqual[T comparable](t failer, what string, got, want T) {
	if got != want {
		t.Helper()
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

func wantSlice[T comparable](t failer, what string, got, want []T) {
	if !slices.Equal(got, want) {
		t.Helper()
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

func wantMap[K, V comparable](t failer, what string, got, want map[K]V) {
	if !maps.Equal(got, want) {
		t.Helper()
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

func wantContains(t failer, got, want string) {
	if !strings.Contains(got, want) {
		t.Helper()
		t.Fatalf("got %q, want it to contain %q", got, want)
	}
}

func wantNoError(t failer, err error) {
	if err != nil {
		t.Helper()
		t.Fatalf("%v", err)
	}
}

// wantRefused applies a command, and checks that it is rejected for the given reason, that the error names a problem,
// and that nothing but the time changes (C10).
func wantRefused(t testing.TB, s *State, want Reason, c Command) Refused {
	t.Helper()
	before := digestWithoutTime(s)

	got := mustApply[Refused](t, s, c)

	if got.Reason != want {
		t.Fatalf("got the reason %q (%v), want %q", got.Reason, got, want)
	}
	if digestWithoutTime(s) != before {
		t.Fatalf("a rejected command changed the state (C10): %v", got)
	}
	problem, ok := errors.AsType[*loop.Error](got)
	if !ok || problem.Problem == "" {
		t.Fatalf("the error names no problem: %+v", got)
	}
	return got
}

// badCommand is a named command that must be rejected.
type badCommand struct {
	name    string
	want    Reason
	command Command
}

func wantAllRefused(t *testing.T, s *State, cases []badCommand) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { wantRefused(t, s, c.want, c.command) })
	}
}

// badEdit is a named edit of a valid command, after which the command must be rejected.
type badEdit[T any] struct {
	name string
	want Reason
	edit func(*T)
}

// wantRestoreError checks that the state's snapshot cannot be restored after corrupt has edited its records.
func wantRestoreError(t *testing.T, s *State, corrupt func(*record)) {
	t.Helper()
	var b builder
	err := s.records(func(r *record) error {
		corrupt(r)
		return b.add(r)
	})
	if err == nil {
		t.Error("the corrupt snapshot was restored, want an error")
	}
}

func wantNoRefusals(t failer, events []Event) {
	for i, event := range events {
		if isRefusal(event) {
			t.Helper()
			t.Fatalf("command %d was rejected: %v", i, event)
		}
	}
}

// wantReferenced checks that garbage collection would keep the objects (C18).
func wantReferenced(t *testing.T, s *State, keys ...string) {
	t.Helper()
	for _, key := range keys {
		if !s.References(key) {
			t.Errorf("%s is not referenced (C18)", key)
		}
	}
}

func wantDeepEqual[T any](t failer, what string, got, want T) {
	if !reflect.DeepEqual(got, want) {
		t.Helper()
		t.Fatalf("%s: got %+v, want %+v", what, got, want)
	}
}

func wantError(t failer, err error) {
	if err == nil {
		t.Helper()
		t.Fatalf("got no error, want one")
	}
}

func wantVersionError(t *testing.T, err error, want VersionError) {
	t.Helper()
	got, ok := errors.AsType[*VersionError](err)
	if !ok || *got != want {
		t.Errorf("got the error %v, want %+v (C25)", err, want)
	}
}
