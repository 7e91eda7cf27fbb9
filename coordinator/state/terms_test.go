package state

import (
	"testing"

	"hone/loop"
)

func change(t ChangeTerms) Command {
	t.Campaign = "c"
	return Command{ChangeTerms: &t}
}

// A campaign's terms change while it runs, with who wanted it and why; what is left out stays.
func TestChangeTerms(t *testing.T) {
	s := onTrial(t, 8, 3)
	urgent := change(ChangeTerms{Version: 1, Priority: new(loop.PriorityHigh), Author: "ann", Reason: "the demo"})
	if e := answer[TermsChanged](t, s, urgent); e != (TermsChanged{Name: "c", Version: 2}) {
		t.Errorf("%+v", e)
	}
	if e := answer[TermsChanged](t, s, urgent); !e.Duplicate || e.Version != 2 {
		t.Errorf("sent again: %+v", e)
	}

	refusedAs(t, s, Stale, change(ChangeTerms{Version: 1, Deadline: new(int64(7e15))}))
	answer[TermsChanged](t, s, change(ChangeTerms{Version: 2, Deadline: new(int64(7e15))}))
	for _, s := range []*State{s, restored(t, s)} {
		c := campaignOf(t, s)
		if a := c.Amendments[0]; *a.Priority != loop.PriorityHigh || a.Deadline != nil || a.Author != "ann" || a.Reason != "the demo" || a.Samples != 8 {
			t.Errorf("%+v", a)
		}
		if priority, deadline := s.Terms("c"); priority != loop.PriorityHigh || deadline != 7e15 || c.Deadline != deadline {
			t.Errorf("priority %s, deadline %d", priority, deadline)
		}
		if want := (loop.Extent{Samples: 8, Rounds: 1}); c.Wanted != want {
			t.Errorf("nobody asked for other samples, but %+v", c.Wanted)
		}
	}

	answer[TermsChanged](t, s, change(ChangeTerms{Deadline: new(int64(0))}))
	if priority, deadline := s.Terms("c"); priority != loop.PriorityHigh || deadline != 0 {
		t.Errorf("without a deadline: priority %s, deadline %d", priority, deadline)
	}

	refusedAs(t, s, Invalid, change(ChangeTerms{}))
	refusedAs(t, s, Invalid, change(ChangeTerms{Priority: new(loop.Priority(2))}))
	refusedAs(t, s, Invalid, change(ChangeTerms{Deadline: new(int64(-1))}))
	answer[CampaignSteered](t, s, Command{SteerCampaign: &SteerCampaign{Campaign: "c", To: Closed}})
	refusedAs(t, s, Conflict, urgent)
}

// C15: a round that was decided before a campaign got another priority may open after it,
// one that was decided before an extension may not.
func TestTermsLeaveRoundsBe(t *testing.T) {
	s := onTrial(t, 8, 3)
	for _, step := range []struct {
		command Command
		decides bool
	}{
		{change(ChangeTerms{Priority: new(loop.PriorityLow)}), true},
		{change(ChangeTerms{Deadline: new(int64(7e15))}), true},
		{Command{ExtendCampaign: &ExtendCampaign{Campaign: "c", Samples: 12, Rounds: 2}}, false},
	} {
		if _, refused := apply(t, s, step.command).(Refused); refused {
			t.Fatalf("%+v was refused", step.command)
		}
		if got := s.campaigns["c"].acceptsVersion(1); got != step.decides {
			t.Errorf("after %+v a round for version 1 would be decided alike: %v", step.command, got)
		}
	}
}
