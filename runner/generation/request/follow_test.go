package request

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
)

// script is a server that returns the campaign's next state on each request.
type script struct {
	states  []api.Campaign
	looked  int
	workers []api.Worker
}

func (s *script) Campaign(context.Context, string) (api.Campaign, error) {
	if s.looked == len(s.states) {
		return api.Campaign{}, errors.New("nobody should look again")
	}
	s.looked++
	return s.states[s.looked-1], nil
}

func (s *script) Round(context.Context, string, int, time.Duration) (api.Round, error) {
	return api.Round{State: api.RoundPublished}, nil
}

func (s *script) Status(context.Context) (api.Status, error) {
	return api.Status{Workers: s.workers}, nil
}

// The user is told once what blocks a campaign, and nothing when it continues.
func TestFollowTellsWhatKeepsACampaign(t *testing.T) {
	const running = api.CampaignRunning
	failed := api.Wait{Code: api.WaitUnitRetry, Error: "trace\nout of memory"}
	noWorker := api.Wait{Code: api.WaitWorker, Generator: "shape"}
	synctest.Test(t, func(t *testing.T) {
		s := &script{workers: []api.Worker{{Generators: []string{"shapes@1"}}}, states: []api.Campaign{
			{State: running, Waiting: "its first round", Wait: api.Wait{Code: api.WaitDecision}},
			{State: running, Wait: noWorker},
			{State: running, Wait: noWorker},
			{State: running, Wait: failed},
			{State: running},
			{State: running, Wait: failed}, // the same again
			{State: api.CampaignPaused},
			{State: api.CampaignDone},
		}}
		s.states[7].Committed = 5
		var notes []string
		var samples int64
		f := Follower{Server: s, Worker: "hone work", Progress: func(n int64) { samples = n }, Note: func(text string) { notes = append(notes, text) }}
		for i := range s.states {
			s.states[i].Name = "c"
		}

		c, err := f.Follow(t.Context(), "c")
		if err != nil || c.State != api.CampaignDone || samples != 5 {
			t.Errorf("%+v, %v, %d samples", c, err, samples)
		}
		want := []string{
			"No connected worker has generator shape (did you mean \"shapes\"?); waiting for one. To start one:\n   hone work",
			"A unit failed and is being retried (hone campaign close c would end that): trace\nout of memory",
			"Campaign c is paused: hone campaign resume c",
		}
		if !slices.Equal(notes, want) {
			t.Errorf("told %q, want %q", notes, want)
		}
	})
}

// A campaign that will make nothing more is not waited for.
func TestFollowEnds(t *testing.T) {
	for name, c := range map[string]api.Campaign{
		"closed":               {State: api.CampaignClosed},
		"halted":               {State: api.CampaignPaused, Steered: &api.Steered{Halt: true}},
		"paused by the server": {State: api.CampaignPaused, Steered: &api.Steered{Author: "hone"}},
	} {
		f := Follower{Server: &script{states: []api.Campaign{c}}, Progress: func(int64) {}, Note: func(text string) { t.Errorf("%s: told %s", name, text) }}
		if got, err := f.Follow(t.Context(), "c"); err != nil || got.State != c.State {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

// A stalled campaign is followed for five minutes, but a worker is waited for without a limit.
func TestFollowGivesUpOnAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for waiting, givesUp := range map[api.WaitCode]bool{"": true, api.WaitWorker: false} {
			stalled := api.Campaign{Name: "c", State: api.CampaignRunning, Halt: "its gates cannot run", Wait: api.Wait{Code: waiting}}
			s := &script{states: append(slices.Repeat([]api.Campaign{stalled}, int(2*maxStall/pollInterval)), api.Campaign{State: api.CampaignDone})}
			notes := 0
			f := Follower{Server: s, Progress: func(int64) {}, Note: func(string) { notes++ }}
			_, err := f.Follow(t.Context(), "c")
			if (err != nil) != givesUp || givesUp && !strings.Contains(err.Error(), stalled.Halt) || notes != 1 {
				t.Errorf("waiting for %q: %v, after %d notes", waiting, err, notes)
			}
		}
	})
}
