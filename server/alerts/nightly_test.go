package alerts

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// watchedLoop is the loop lab on a node whose monitor runs.
type watchedLoop struct {
	t      *testing.T
	node   *soleNode
	nights int
}

func newWatchedLoop(t *testing.T) *watchedLoop {
	l := &watchedLoop{t: t, node: &soleNode{state: state.New("cluster")}}
	lab := loop.Space{Name: "lab", Factors: []loop.Factor{{Name: "light", Levels: []space.Level{{Name: "low"}}}}}
	l.propose(state.Command{PutSpace: &state.PutSpace{Space: lab}})

	m := New(Options{Leader: l.node, Log: l.node, Sources: []Source{Nights()}, Logger: slog.New(slog.DiscardHandler)})
	go func() { _ = m.Run(t.Context()) }()
	return l
}

// propose applies a command, and gives the monitor a minute.
func (l *watchedLoop) propose(c state.Command) {
	l.t.Helper()
	if _, err := l.node.Propose(l.t.Context(), c); err != nil {
		l.t.Fatal(err)
	}
	synctest.Sleep(time.Minute)
}

func (l *watchedLoop) play(outcomes ...string) {
	l.t.Helper()
	for _, outcome := range outcomes {
		l.nights++
		day := fmt.Sprintf("2000-01-%02d", l.nights)
		night := &api.Night{Day: day, Number: l.nights, State: outcome, Model: &api.NightModel{Name: "lab@" + day}}
		body, _ := json.Marshal(api.LoopEntry{Night: night})
		entry := state.LoopEntry{Day: day, IsFinal: outcome != api.NightFailed, Body: string(body)}
		l.propose(state.Command{ChangeLoop: &state.ChangeLoop{Name: "lab", Revision: l.nights - 1, Entry: entry}})
	}
}

func (l *watchedLoop) alerts(condition func(*state.Alert) bool) (alerts []state.Alert) {
	l.node.View(func(s *state.State) {
		alerts = lists.Filter(s.Alerts(), func(a state.Alert) bool { return condition(&a) })
	})
	return alerts
}

func (l *watchedLoop) needingAttention() []state.Alert {
	return l.alerts(func(a *state.Alert) bool { return a.NeedsAttention(time.Now().UnixMicro()) })
}

func (l *watchedLoop) mute(until int64) {
	l.t.Helper()
	a := l.needingAttention()[0]
	l.propose(state.Command{MuteAlert: &state.MuteAlert{Key: a.Key, Since: a.Since, Muting: state.Muting{Until: until, Author: "ann"}}})
}

func TestAnAcknowledgementCoversOnlyTheNightsSoFarC49(t *testing.T) {
	for outcome, want := range map[string]string{
		api.NightFailed:  "8 failed nights in a row",
		api.NightRefused: "refused 8 models in a row",
		api.NightWaiting: "lab@2000-01-09 waits",
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newWatchedLoop(t)
			l.play(api.NightPromoted, outcome, outcome, outcome, outcome)
			accepted := l.needingAttention()[0].Summary
			l.mute(state.MutedForever)
			synctest.Sleep(3 * time.Hour)
			if open := l.needingAttention(); len(open) > 0 {
				t.Fatalf("nothing has happened since the acknowledgement, but got %+v", open)
			}

			l.play(outcome, outcome, outcome, outcome)

			open := l.needingAttention()
			if len(open) != 1 || !strings.Contains(open[0].Summary, want) {
				t.Errorf("got %+v, want one alert with %q", open, want)
			}
			if all := l.alerts(func(*state.Alert) bool { return true }); len(all) != 2 || all[0].Summary != accepted {
				t.Errorf("got %+v, want the acknowledged alert with its text, and one more", all)
			}
		})
	}
}

func TestASilenceCoversFurtherFailedNights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newWatchedLoop(t)
		l.play(api.NightPromoted, api.NightFailed)
		l.mute(time.Now().Add(time.Hour).UnixMicro())

		l.play(api.NightFailed)

		if open := l.needingAttention(); len(open) > 0 {
			t.Errorf("got %+v", open)
		}
	})
}
