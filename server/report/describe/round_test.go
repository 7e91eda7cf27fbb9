package describe

import (
	"fmt"
	"slices"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/loop/space"
)

func TestOriginNamesWhatMadeARound(t *testing.T) {
	for want, d := range map[string]api.Decision{
		"": {},
		"Policy p@4 decided this round. Its newest evidence is from model net@3. Generator g@1 and then g@2 made its samples.": {
			Policy: "p", PolicyVersion: 4, Models: []string{"net@3"}, Generators: []string{"g@1", "g@2"},
		},
		"The canary p@5 decided 30.0% of this round (60 training samples), and policy p@4 the rest. Its samples will come from generator g@1 or g@2.": {
			Policy: "p", PolicyVersion: 4, Canary: &api.CanaryArm{PolicyVersion: 5, Share: .3, Quota: 60}, Offered: []string{"g@1", "g@2"},
		},
	} {
		if got := Origin(&d); got != want {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
}

func TestAReasonAgreesWithItsPart(t *testing.T) {
	for name, c := range map[string]struct {
		reason space.Reason
		want   string
	}{
		"the smoothed rate explains a slice that the newest model passes": {
			space.Reason{Value: 1, Support: 90, Rate: .212, Sentence: "It fails 0% of the time (0 of 37 rows)."},
			"It fails 0% of the time (0 of 37 rows). Its share follows from a smoothed rate of 21.2%, which includes earlier models at a lower weight.",
		},
		"an earlier round gets no second rate": {
			space.Reason{Sentence: "It failed 41% when first boosted in round 12."},
			"It was first boosted in round 12.",
		},
		"the right figures stay": {
			space.Reason{Sentence: "It is 2.0% of deployment and gets 20% of the round: 40 samples."},
			"It is 2.0% of deployment and gets 20% of the round: 40 samples.",
		},
		"the figures of one level of a boost": {
			space.Reason{Sentence: "It is 2.0% of deployment and gets 5.0% of the round: 10 samples."},
			"It is 2.0% of deployment and gets 20.0% of the round: 40 samples.",
		},
		"of a share that is handed back": {space.Reason{Sentence: "It is 5.0% now (10 samples)."}, "It is 20.0% now (40 samples)."},
		"of a pin":                       {space.Reason{Sentence: "The component gets 10 samples."}, "The component gets 40 samples."},
	} {
		part := api.Component{Slice: map[string]string{"light": "low"}, Share: .2, Quota: 40, Reason: &c.reason}
		if got := Reason(&part); got != c.want {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}

func TestANoteOnDampingSaysWhichRateItCompares(t *testing.T) {
	memory := []api.Memory{{Name: "fog", Sentence: "fog failed 41% when first boosted in round 2 and 39% in round 4"}}
	expectHTML(t, Damped(memory), "failed 41% over the models before its first boost in round 2 and 39% in round 4")
}

func TestPartsJoinTheLevelsOfQuotaByWithinEachArm(t *testing.T) {
	var d api.Decision
	for _, canary := range []bool{false, true} {
		for _, level := range []string{"bolt", "gear"} {
			d.Components = append(d.Components, api.Component{
				Domain: "train", Name: "part=" + level + " ∧ light=low", Quota: 5, Canary: canary,
				Slice: map[string]string{"light": "low"}, By: map[string]string{"part": level},
			})
		}
	}

	got := lists.Map(Parts(&d), func(c api.Component) string { return fmt.Sprint(c.Name, " ", c.Quota, " ", c.Canary) })
	if want := []string{"light=low 10 false", "light=low 10 true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
