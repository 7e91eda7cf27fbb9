package alerts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// soleNode is a cluster of one node, which has the space lab.
type soleNode struct {
	mu    sync.Mutex
	state *state.State
}

func (n *soleNode) WhileLeading(ctx context.Context) (context.Context, func(), bool) {
	return ctx, func() {}, true
}

func (n *soleNode) View(read func(*state.State)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	read(n.state)
}

func (n *soleNode) Propose(_ context.Context, c state.Command) (event state.Event, _ error) {
	n.View(func(s *state.State) {
		event = s.Apply(state.Entry{At: time.Now().UnixMicro(), Commands: []state.Command{c}})[0]
	})
	if refusal, isRefused := event.(state.Refused); isRefused {
		return nil, fmt.Errorf("%+v", refusal)
	}
	return event, nil
}

// monitored runs a monitor on some subjects, which change all the time. The result waits a minute, and returns the
// summaries of the open alerts.
func monitored(t *testing.T, subjects ...Subject) (open func() []string) {
	t.Helper()
	n := &soleNode{state: state.New("cluster")}
	lab := loop.Space{Name: "lab", Factors: []loop.Factor{{Name: "light", Levels: []space.Level{{Name: "low"}}}}}
	if _, err := n.Propose(t.Context(), state.Command{PutSpace: &state.PutSpace{Space: lab}}); err != nil {
		t.Fatal(err)
	}

	list := func(_ *state.State, now time.Time) []Subject {
		return lists.Map(subjects, func(s Subject) Subject {
			s.Title = "model " + s.Name
			s.Space = "lab"
			s.Revision = now.String()
			return s
		})
	}
	sources := []Source{{Name: "model", Subjects: list}}
	m := New(Options{Leader: n, Log: n, Sources: sources, Logger: slog.New(slog.DiscardHandler)})
	go func() { _ = m.Run(t.Context()) }()

	return func() (summaries []string) {
		synctest.Sleep(time.Minute)
		n.View(func(s *state.State) {
			for _, a := range lists.Filter(s.Alerts(), func(a state.Alert) bool { return a.IsOpen() }) {
				summaries = append(summaries, a.Summary)
			}
		})
		slices.Sort(summaries)
		return summaries
	}
}

func breach(summary string) state.Alert {
	return state.Alert{Key: summary, Rule: api.RuleLimit, Space: "lab", Summary: summary}
}

func wantOpen(t *testing.T, got []string, beginnings ...string) {
	t.Helper()
	if !slices.EqualFunc(got, beginnings, strings.HasPrefix) {
		t.Errorf("the open alerts are %q, want %q", got, beginnings)
	}
}

func TestARuleThatCannotRunIsAnAlertAndSilencesNoOtherC49(t *testing.T) {
	const cannot = "Hone cannot check model broken for alerts, so a problem may go unnoticed: "
	for cause, fail := range map[string]func() error{
		"out of memory.":       func() error { return errors.New("out of memory\nwith long advice") },
		"internal error: bug.": func() error { panic("bug") },
	} {
		synctest.Test(t, func(t *testing.T) {
			var failures atomic.Int64
			broken := func(context.Context) ([]state.Alert, error) {
				if failures.Add(-1) >= 0 {
					return nil, fail()
				}
				return []state.Alert{breach("known")}, nil
			}
			open := monitored(t,
				Subject{Name: "broken", Find: broken}, Subject{Name: "sound", Find: found([]state.Alert{breach("other")})})
			wantOpen(t, open(), "known", "other")

			failures.Store(1000)
			wantOpen(t, open(), cannot+cause, "known", "other")
			failures.Store(0)
			wantOpen(t, open(), "known", "other")
		})
	}
}

func TestPartialFindingsLeaveTheOtherAlertsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isPartial atomic.Bool
		find := func(context.Context) ([]state.Alert, error) {
			if !isPartial.Load() {
				return []state.Alert{breach("gate"), breach("yard")}, nil
			}
			covers := func(a *state.Alert) bool { return a.Summary != "gate" }
			return []state.Alert{breach("dock")}, &partialError{covers: covers, cause: errors.New("no gate")}
		}
		open := monitored(t, Subject{Name: "net", Find: find})
		wantOpen(t, open(), "gate", "yard")

		isPartial.Store(true)
		wantOpen(t, open(), "Hone cannot check model net", "dock", "gate")
	})
}

func TestASubjectThatKeepsChangingIsExaminedRarelyButRegularly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var examinations atomic.Int64
		monitored(t, Subject{Name: "net", Find: func(context.Context) ([]state.Alert, error) {
			examinations.Add(1)
			return nil, nil
		}})()
		if n := examinations.Load(); n != int64(time.Minute/maxRest) {
			t.Errorf("%d examinations in a minute", n)
		}
	})
}
