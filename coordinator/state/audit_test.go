package state

import (
	"testing"

	"hone/loop"
)

func TestWithholdingC31(t *testing.T) {
	s := onTrial(t, 4, 3)
	answer[VersionRaised](t, s, raise(Auditing))
	answer[Committed](t, s, delivered(unit("c", 1, 0, 0, 0, 4)))
	publish := published(s, "c", 1, s.Sequence())
	publish.Publish.Audit = &loop.Audit{Upper: 0.2, Bound: 0.1}
	refusedAs(t, s, Invalid, publish)

	withhold := Command{SteerCampaign: &SteerCampaign{Campaign: "c", To: Paused, Version: 1, Withhold: true}}
	answer[CampaignSteered](t, s, withhold)
	if c := campaignOf(t, restored(t, s)); c.State != Paused || !c.Steered.Withheld {
		t.Errorf("a campaign with all its samples is %s: %+v", c.State, c.Steered)
	}
	answer[CampaignSteered](t, s, Command{SteerCampaign: &SteerCampaign{Campaign: "c", To: Running}})
	refusedAs(t, s, Stale, withhold) // a delayed duplicate must not undo the resume

	publish.Publish.Audit = &loop.Audit{Upper: 0.2, Bound: 0.2}
	answer[Published](t, s, publish)
	if v, _ := restored(t, s).Dataset("c", 1); campaignOf(t, s).State != Done || v.Audit == nil || *v.Audit != *publish.Publish.Audit {
		t.Errorf("%s, with the audit %+v", campaignOf(t, s).State, v.Audit)
	}
	if publish.RequiredVersion() != Auditing || withhold.RequiredVersion() != Auditing {
		t.Error("older nodes would get these commands (C25)")
	}
}
