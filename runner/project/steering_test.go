package project

import (
	"slices"
	"strings"
	"testing"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/project/foldertest"
)

func TestAnArmTrainsOnlyOnceIfNoModelSteersItOrTheProjectSaysSo(t *testing.T) {
	bothArms := []string{arms.Control, arms.Hone}

	for name, c := range map[string]struct {
		keys     Settings
		campaign loop.Campaign
		want     []string
	}{
		"models steer by default": {},
		"only photographs steer": {
			keys: Settings{Like: "photos"},
			want: bothArms,
		},
		"photographs and an evaluation set steer": {
			keys:     Settings{Like: "photos"},
			campaign: loop.Campaign{LearnFrom: []loop.LearnFrom{{EvalSet: "field"}}},
		},
		"a stopping condition needs every model": {
			keys:     Settings{Like: "photos"},
			campaign: loop.Campaign{Until: []loop.Until{{}}},
		},
		"train_once names the control": {
			keys: Settings{TrainOnce: trainOnceControl},
			want: []string{arms.Control},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := &Project{Settings: c.keys, BaseCampaign: c.campaign}

			foldertest.Must(t, p.checkSteering())

			if got := lists.Filter(bothArms, p.PlansOneTraining); !slices.Equal(got, c.want) {
				t.Errorf("got %q as the arms that train once, want %q", got, c.want)
			}
		})
	}
}

func TestContradictorySteeringKeysAreRejected(t *testing.T) {
	for name, c := range map[string]struct {
		keys     Settings
		campaign loop.Campaign
		want     string
	}{
		"an unknown value of train_once": {
			keys: Settings{TrainOnce: "hone"},
			want: "both, control or none",
		},
		"one training and a stopping condition": {
			keys:     Settings{TrainOnce: trainOnceControl},
			campaign: loop.Campaign{Until: []loop.Until{{}}},
			want:     "needs a model in every round",
		},
		"one training and nothing else that steers": {
			keys: Settings{TrainOnce: TrainOnceBoth},
			want: "nothing can steer",
		},
		"a camera without photographs": {
			keys: Settings{Camera: CameraKey{Enabled: true}},
			want: "fitted to photographs",
		},
		"photographs and another tilt": {
			keys:     Settings{Like: "photos"},
			campaign: loop.Campaign{TiltBy: "sharp"},
			want:     "remove tilt_by",
		},
	} {
		p := &Project{Settings: c.keys, BaseCampaign: c.campaign}

		err := p.checkSteering()

		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", name, err, c.want)
		}
	}
}
