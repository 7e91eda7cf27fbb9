package steps

import (
	"context"

	"hone/runner/night/plan"
)

// importPhotographs imports the camera's new photographs, unless an earlier attempt has.
func (a *attempt) importPhotographs(ctx context.Context) error {
	if !a.settings.HasPhotographs {
		return nil
	}
	hasImported, err := a.world.Camera.HasImported(a.night.Day)
	if err != nil {
		return err
	}
	if plan.NeedsImport(a.night, hasImported) {
		isRequired := len(a.terms.Campaigns) == 0 // a campaign cannot begin without photographs to steer it
		if err := a.world.Camera.Import(ctx, a.night.Day, isRequired); err != nil {
			return err
		}
	}

	latest, err := a.world.Camera.Latest(ctx)
	if err != nil {
		return err
	}
	a.night.Photographs = a.loop.History.PhotographsOf(a.night, &latest)
	a.night.Photographs.Budget = a.settings.Ask
	a.night.Photographs.LabelStudio = a.settings.LabelStudio
	a.night.Photographs.CanMeasure = a.settings.HasPredict
	a.night.Photographs.DarkSites = a.world.Camera.DarkSites()
	return nil
}

// noticeChange notes whether the server's alerts say that tonight's photographs are unlike the earlier ones.
func (a *attempt) noticeChange(ctx context.Context) error {
	if !plan.HasPhotographs(a.night) {
		return nil
	}
	alerts, err := a.world.Camera.Alerts(ctx)
	if err != nil {
		return err
	}

	haveChanged := a.loop.History.HaveChanged(a.night, alerts)
	a.night.Photographs.Changed = haveChanged
	a.terms.PhotographAlerts = alerts
	a.terms.NeedsCamera = a.terms.NeedsCamera || (haveChanged && a.settings.FitsCamera)
	return nil
}
