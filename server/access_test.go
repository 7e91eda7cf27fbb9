package server

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/server/ca"
	"hone/tests/coordinatortest"
)

// createFirstToken runs the part of a secure server's start that creates the operator's token.
func createFirstToken(ctx context.Context, w *coordinatortest.World, dir string) error {
	authority, err := ca.New()
	if err != nil {
		return err
	}
	log := slog.New(slog.DiscardHandler)
	return newFirstToken(&nodeTLS{authority: authority}, w.Coord, dir, "https://localhost:7070", log).create(ctx)
}

// wantsOnlyAValidToken checks that the cluster knows the operator's token, and that dir has no other file.
func wantsOnlyAValidToken(t *testing.T, w *coordinatortest.World, dir string) {
	t.Helper()
	if files, _ := filepath.Glob(dir + "/*"); !slices.Equal(files, []string{OperatorTokenPath(dir)}) {
		t.Fatalf("the data directory has %v", files)
	}

	text, _ := os.ReadFile(OperatorTokenPath(dir))
	token, err := api.ParseToken(string(text))
	w.Node.View(func(s *state.State) {
		if stored, _ := s.Token(token.ID); stored.Hash != token.Hash() {
			t.Errorf("the cluster does not know the token in the file (%v)", err)
		}
	})
}

// interruptFirstStart stops the creation of the token at its proposal, which suffers the loss.
func interruptFirstStart(t *testing.T, w *coordinatortest.World, dir string, loss coordinatortest.Loss) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	w.Lose = func() coordinatortest.Loss {
		time.AfterFunc(time.Millisecond, stop)
		return loss
	}
	if err := createFirstToken(ctx, w, dir); err == nil {
		t.Fatal("the start was not interrupted")
	}
	w.Lose = nil
}

func TestTheOperatorsTokenAppearsOnlyOnceItIsValid(t *testing.T) {
	coordinatortest.In(t, coordinator.Options{}, func(t *testing.T, w *coordinatortest.World) {
		dir := t.TempDir()
		interruptFirstStart(t, w, dir, coordinatortest.CommandLost)
		if _, err := os.Stat(OperatorTokenPath(dir)); err == nil {
			t.Error("the file exists before the cluster has the token")
		}

		if err := createFirstToken(t.Context(), w, dir); err != nil {
			t.Fatal(err)
		}
		wantsOnlyAValidToken(t, w, dir)
	})
}

func TestACrashAfterTheCommitKeepsTheOperatorsToken(t *testing.T) {
	coordinatortest.In(t, coordinator.Options{}, func(t *testing.T, w *coordinatortest.World) {
		dir := t.TempDir()
		interruptFirstStart(t, w, dir, coordinatortest.AnswerLost)
		for range 2 { // a further restart changes nothing
			if err := createFirstToken(t.Context(), w, dir); err != nil {
				t.Fatal(err)
			}
			wantsOnlyAValidToken(t, w, dir)
		}
	})
}

func TestANodeDiscardsItsTokenIfAnotherLeaderWasFirst(t *testing.T) {
	coordinatortest.In(t, coordinator.Options{}, func(t *testing.T, w *coordinatortest.World) {
		former, next := t.TempDir(), t.TempDir()
		interruptFirstStart(t, w, former, coordinatortest.CommandLost)
		for _, dir := range []string{next, former} {
			if err := createFirstToken(t.Context(), w, dir); err != nil {
				t.Fatal(err)
			}
		}

		wantsOnlyAValidToken(t, w, next)
		if files, _ := os.ReadDir(former); len(files) > 0 {
			t.Errorf("the former leader keeps %v", files)
		}
	})
}
