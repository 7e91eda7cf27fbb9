package web

import (
	"fmt"
	"slices"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/loop"
)

// This file has the forms with which a tuner overrules a nightly loop. The server only records an action, because the
// models' files and the command on_promotion are in the project's folder (C51).

const deployedLater = " hone-results/production follows at once while hone open serves the project, " +
	"and otherwise with hone model deploy or the next night."

func (r *request) canSteer(l *nightlyLoop) bool {
	return r.can(api.RoleTuner) && r.owns("space", l.Name, "")
}

// championName returns the name of the model that was last promoted or restored, or "".
func (l *nightlyLoop) championName() string {
	if n := l.Champion(); n != nil {
		return n.Model.Name
	}
	return ""
}

// form returns the parts that the forms of all actions share. model is the one that the action chooses, or "".
func (l *nightlyLoop) form(action, model string) form {
	return form{
		ID:      action + "-" + anchorOf(model, l.championName()), // an open dialog closes once it is outdated
		URL:     loopURL(l.Name) + "/" + action,
		Command: command("model", action),
		Reason:  true,
		Hidden:  map[string]string{"model": model, "production": l.championName()},
	}
}

// actions returns the forms of a loop's page.
func (l *nightlyLoop) actions() (forms []form) {
	if n := l.LastDecided(); n != nil && !slices.Contains(l.Promotions, n) {
		for _, f := range l.promotion(n) {
			f.ID += "-newest" // the table has the same form
			f.Label = "Promote " + n.Version()
			if n.State == api.NightRefused {
				f.Label += " anyway"
			}
			forms = append(forms, f)
		}
	}

	if n := l.Predecessor(); n != nil && l.kept.HasModel(n) {
		f := l.form(api.LoopRollback, n.Model.Name)
		f.Label = "Roll back"
		f.Tone = "danger"
		f.Title = "Roll back to " + n.Model.Name + "?"
		f.Text = fmt.Sprintf("It replaces %s, and production is held until you release it.%s", l.championName(), deployedLater)
		forms = append(forms, f)
	}

	f := l.form(api.LoopHold, "")
	f.Label = "Hold"
	f.Title = "Hold production?"
	f.Text = "The nights go on, but promote no model until you release production."
	if l.Hold != nil {
		f = l.form(api.LoopRelease, "")
		f.Label = "Release"
		f.Title = "Release production?"
		f.Text = "The next night may promote its model."
	}
	return append(forms, f)
}

// promotion returns the form that promotes a night's model, unless that is the champion or the project no longer keeps it.
func (l *nightlyLoop) promotion(n *api.Night) []form {
	isChampion := n == l.Champion() && (n == l.Deployed() || n == l.Standing.Undeployed())
	if isChampion || !l.kept.HasModel(n) {
		return nil
	}

	f := l.form(api.LoopPromote, n.Model.Name)
	f.Label = "Promote"
	f.Title = "Put " + n.Model.Name + " into production?"
	f.Command = command("model", api.LoopPromote, n.Day)
	_, story := l.Fate(n)
	f.Text = "It " + story
	if figure := l.FixedFigure(n); figure != nil {
		f.Text += " It has " + promotion.DescribeFigure(figure) + "."
	}
	if production := l.Deployed(); production != nil && l.FixedFigure(production) != nil {
		figure := l.FixedFigure(production)
		f.Text += fmt.Sprintf(" The model in production has %s on %s.", formatFigure(figure), figure.EvalSet)
	}
	f.Text += " Later models are compared with this one." + deployedLater
	return []form{f}
}

// steerLoop returns the handler of an action's form.
func steerLoop(action, confirmation string) func(*request) (result, error) {
	return func(r *request) (result, error) {
		l, err := r.openLoop(r.Context(), r.PathValue("name"))
		if err != nil {
			return result{}, err
		}
		if l.championName() != r.PostFormValue("production") {
			return result{}, loop.Conflict("", "production has changed to %s since this page was loaded: look again", l.championName())
		}

		entry := api.LoopEntry{Action: action, Steer: r.steer()}
		if action == api.LoopPromote || action == api.LoopRollback {
			entry.Model = r.PostFormValue("model")
			entry.IsRemote = true
		}
		_, err = r.API.ChangeLoop(r.Context(), l.Name, api.LoopChange{Revision: l.Revision, LoopEntry: entry})
		return result{Message: confirmation, Next: loopURL(l.Name)}, err
	}
}
