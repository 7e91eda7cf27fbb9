package night

import (
	"context"
	"path/filepath"

	"hone/api"
	"hone/internal/lists"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
)

// production implements [steps.Production].
type production struct {
	*session
	state *localState
}

func (p *production) SaveClasses(model steps.Model) error {
	p.classes.Add(lists.SortedValues(model.Classes)...)
	empty := p.results.EmptyClasses(lists.SortedValues(model.Classes))
	return p.results.SaveClasses(model.Night.Day, files.Classes{Trained: model.Classes, Stated: p.ws.Script.Classes, Empty: empty})
}

// Model reads the model's file of classes. A model that 0.7 has trained has no such file. It gets the classes of that
// release's last training or, in another copy of the project, those of tonight's model.
func (p *production) Model(night *api.Night) (steps.Model, error) {
	classes, err := p.results.Classes(night.Day)
	if classes.Trained == nil {
		classes.Trained = p.state.Classes
	}
	if classes.Trained == nil && err == nil {
		classes, err = p.results.Classes(p.day)
	}
	return steps.Model{Night: night, Classes: classes.Trained}, err
}

func (p *production) Inspect(nights []*api.Night, isOwnHistory bool) (plan.Results, error) {
	return p.results.Inspect(nights, isOwnHistory), nil
}

func (p *production) Accept() error { return p.results.Accept() }

func (p *production) Keep(night *api.Night) error { return p.results.Keep(night) }

func (p *production) Publish(night *api.Night) error { return p.results.Publish(night) }

func (p *production) OnPromotion(ctx context.Context, night *api.Night) error {
	model, err := filepath.Abs(p.results.Promoted(night))
	if err != nil {
		return err
	}
	return p.ws.Trainer.RunCommand(ctx, "on_promotion", p.ws.Nightly.OnPromotion, map[string]string{"model": model})
}
