package upkeep

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/wait"
	"hone/loop"
)

// A server that starts from a copy of a data directory has the cluster's ID, but its own history. It would take the
// original's new objects for garbage. So each leader keeps a mark in the lake: the ID of its [state.Tenure], and its
// position. A mark that the state does not include is foreign, and forbids all deletion (C18).
//
// A tenure is a period of leadership with a random ID, which a log entry begins, and the position says how far the
// history has advanced under it. For example, if a copy is taken at position 100 and the original marks 120, the copy's
// state does not include that mark, so the copy deletes nothing.
//
// If the original has not advanced since the copy, the copy cannot tell it from a predecessor that has stopped. Then:
//
//  1. The copy removes the original's mark, as every new leader does, and deletes nothing for takeoverWait.
//  2. Within markInterval, the original finds its mark gone. It begins a new tenure, and marks that.
//  3. The copy's state lacks that tenure, so its next check finds a foreign mark.

// Marks stores the leaders' marks in the lake. Package lake implements it.
type Marks interface {
	PutMark(ctx context.Context, name, content string) error
	ReadMark(ctx context.Context, name string) (string, error)
	Marks(ctx context.Context, prefix string) ([]string, error)
	DeleteMark(ctx context.Context, name string) error
	ManifestsBetween(ctx context.Context, from, to time.Time) ([]string, error)
}

const (
	// markInterval is how often a leader checks its own mark, and listInterval how often it reads the others.
	markInterval = time.Second
	listInterval = 10 * time.Second
	// takeoverWait is how long a leader deletes nothing after it has removed its predecessor's mark. If the predecessor
	// still leads a history of its own, it writes a new mark within that time.
	takeoverWait = 5 * markInterval / 2
)

// marker keeps the mark of one term.
type marker struct {
	// problem says why the leader deletes nothing: a string, which is empty if it owns the lake.
	problem atomic.Value

	mu sync.Mutex
	// tenure is zero until one is committed.
	tenure state.Tenure
	// everWrote is set once the term has written a mark. written is the content of the tenure's mark, or "" before the
	// first.
	everWrote bool
	written   string
	// takenOver is when the term last removed a predecessor's mark.
	takenOver time.Time
}

// LakeConflict says why this leader deletes nothing from the lake, or returns "".
func (k *Keeper) LakeConflict() string {
	t, err := k.currentTerm()
	if err != nil {
		return ""
	}
	problem, _ := t.marker.problem.Load().(string)
	return problem
}

// keepMark keeps the leader's mark current until the term ends.
func (t *Term) keepMark(ctx context.Context) error {
	var lastListedAt time.Time
	var failing bool // only the first of consecutive failures is logged
	for {
		sequence := t.node.Sequence()
		var err error
		// Until a claimLake has run with marks in use, lastListedAt stays zero, so updateMark needs no such test.
		if time.Since(lastListedAt) < listInterval {
			err = t.updateMark(ctx)
		} else {
			err = t.claimLake(ctx)
			if t.options.Marks != nil && err == nil {
				lastListedAt = time.Now()
			}
		}
		if err != nil && !failing && ctx.Err() == nil {
			t.log.Warn("cannot confirm that this cluster owns its lake", "error", err)
		}
		failing = err != nil

		// A change is marked at once, but changes in quick succession share a mark.
		tick, cancel := context.WithTimeout(ctx, markInterval)
		wait.Sleep(tick, markInterval/5)
		_, _ = t.node.Changes(tick, sequence, 1) // only waits: for the next change, or the end of the tick
		cancel()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
}

// markName includes the cluster's ID, so that a restored cluster ignores the marks of the one that it replaces.
func (t *Term) markName(tenure string) string { return t.node.Cluster() + "." + tenure }

// updateMark writes the leader's position to the lake, if it has changed.
func (t *Term) updateMark(ctx context.Context) error {
	m := &t.marker
	m.mu.Lock()
	defer m.mu.Unlock()

	// If a successor has removed the mark but this node still leads, the successor is a copy. It knows the present
	// tenure, so only a new one can stop it.
	if m.written != "" {
		_, err := t.options.Marks.ReadMark(ctx, t.markName(m.tenure.ID))
		if errors.Is(err, fs.ErrNotExist) {
			m.tenure = state.Tenure{}
			m.written = ""
		} else if err != nil {
			return err
		}
	}

	// Begin a tenure if the term has none yet, or has just dropped it.
	if m.tenure.ID == "" {
		if err := t.markEarlierRelease(ctx); err != nil {
			return err
		}
		event, err := t.node.Propose(t.ctx, state.Command{BeginTenure: &state.BeginTenure{ID: rand.Text()}})
		if err != nil {
			return err
		}
		m.tenure = event.(state.TenureBegun).Tenure
	}

	var position uint64
	t.node.View(func(s *state.State) { position, _ = s.TenurePosition(m.tenure.ID) })
	content := strconv.FormatUint(position, 10)
	if content == m.written {
		return nil
	}

	// A term whose history has not advanced yet writes its first mark only if no mark is foreign. So an outdated copy
	// that has stored nothing leaves no mark, and the original continues to collect garbage.
	if !m.everWrote && position == m.tenure.Start {
		if _, err := t.verifyMarks(ctx); err != nil {
			return err
		}
	}
	if err := t.options.Marks.PutMark(ctx, t.markName(m.tenure.ID), content); err != nil {
		return err
	}
	m.everWrote = true
	m.written = content
	return nil
}

// markEarlierRelease runs once, at the upgrade from a release that writes no marks. If another server seems to have
// continued this history, it writes a foreign mark on that server's behalf.
func (t *Term) markEarlierRelease(ctx context.Context) error {
	// last is the last change before this term. It stays empty if the upgrade is over or the history is empty.
	var last []loop.Change
	var alone bool
	t.node.View(func(s *state.State) {
		// During a rolling upgrade, an unknown manifest may be one that the previous leader was about to publish.
		alone = len(s.Nodes()) <= 1
		if !s.HasTenures() && t.startSequence > 0 {
			last = s.Changes(t.startSequence-1, 1)
		}
	})
	if len(last) == 0 {
		return nil
	}

	// One sign is an unknown dataset version from after this history's last change. A bucket's times are whole seconds.
	since := time.UnixMicro(last[0].At).Truncate(time.Second).Add(-time.Nanosecond)
	recent, err := t.options.Marks.ManifestsBetween(ctx, since, t.startTime)
	if err != nil {
		return err
	}

	var behind bool
	t.node.View(func(s *state.State) {
		behind = alone && slices.ContainsFunc(recent, func(key string) bool {
			var epoch uint64
			_, _ = fmt.Sscanf(key, "manifests/%d/", &epoch)
			return epoch >= s.Epoch() && !s.References(key)
		})
	})

	// The other sign is that the newest snapshot, stored[0], is ahead. An unreadable one stops collection by itself.
	stored, err := t.options.Snapshots.Snapshots(ctx)
	if len(stored) > 0 {
		if latest, err := readSnapshot(ctx, t.options.Snapshots, stored[0]); err == nil {
			t.node.View(func(s *state.State) {
				if latest.Cluster() == s.Cluster() && !latest.HasTenures() && latest.Position() > s.Position() {
					behind = true
				}
			})
		}
	}
	if !behind {
		return err
	}
	// No tenure has this ID, so the mark is foreign whatever its position.
	return t.options.Marks.PutMark(ctx, t.markName("earlier-release"), "0")
}

// verifyMarks returns the names of the cluster's marks, or a conflict if one is foreign. It updates
// marker.problem.
func (t *Term) verifyMarks(ctx context.Context) ([]string, error) {
	prefix := t.markName("")
	names, err := t.options.Marks.Marks(ctx, prefix)
	if err != nil {
		return nil, err
	}

	var foreign []string
	for _, name := range names {
		content, err := t.options.Marks.ReadMark(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("read a leader's mark: %w", err)
		}
		position, err := strconv.ParseUint(content, 10, 64)
		t.node.View(func(s *state.State) {
			if err != nil || !s.Includes(strings.TrimPrefix(name, prefix), position) {
				foreign = append(foreign, "leaders/"+name)
			}
		})
	}
	if len(foreign) == 0 {
		t.marker.problem.Store("")
		return names, nil
	}

	// To a deposed leader, the mark of its legitimate successor looks foreign.
	if err := t.node.Verify(); err != nil {
		return nil, err
	}
	problem := "a server with another copy of this data directory has used the lake, so this one deletes nothing and stores " +
		"no snapshots: stop one of the two. If this directory was rolled back, hone cluster restore --latest " +
		"recovers what the lake's newest snapshot has. To keep this one instead, and give up what only the other has stored, " +
		"delete from the lake: " + humanize.List(foreign)
	t.marker.problem.Store(problem)
	return nil, loop.Conflict("lake", "%s", problem)
}

// claimLake returns an error unless the leader's mark is current and no mark is foreign. It removes the marks of
// earlier tenures.
func (t *Term) claimLake(ctx context.Context) error {
	if t.options.Marks == nil {
		return nil
	}
	if err := t.updateMark(ctx); err != nil {
		return err
	}

	m := &t.marker
	m.mu.Lock()
	defer m.mu.Unlock()
	names, err := t.verifyMarks(ctx)
	for _, name := range names {
		if name != t.markName(m.tenure.ID) && err == nil {
			err = t.options.Marks.DeleteMark(ctx, name)
			m.takenOver = time.Now()
		}
	}
	return err
}

// confirmOwnership is claimLake for a caller that is about to delete: it also waits out takeoverWait.
func (t *Term) confirmOwnership(ctx context.Context) error {
	for {
		began := time.Now()
		if err := t.claimLake(ctx); err != nil {
			return err
		}

		t.marker.mu.Lock()
		safeFrom := t.marker.takenOver.Add(takeoverWait)
		t.marker.mu.Unlock()
		if !began.Before(safeFrom) { // only a check that began after the wait would have seen the original's new mark
			return nil
		}
		if !wait.Sleep(ctx, time.Until(safeFrom)) {
			return context.Cause(ctx)
		}
	}
}
