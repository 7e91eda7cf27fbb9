package web

import (
	"context"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/api/queuename"
	"hone/loop/sample"
)

// missingFiles explains the tiles without an image, for the component "missing-files".
type missingFiles struct {
	// IsRemoved is set if Hone has had the files.
	IsRemoved bool
	// Sender is the command that sends the model's test images, if any.
	Sender string
	// Import is a command that supplies the files, if the visitor may run it. With NeedsResults, the model must then be
	// evaluated again.
	Import       string
	NeedsResults bool
}

// explainMissing says why Hone lacks the files of an example of a space.
func (r *request) explainMissing(ctx context.Context, space string, e *verdicts.Example) *missingFiles {
	if _, isQueued := queuename.Parse(e.Name); isQueued || e.HasSample {
		return &missingFiles{IsRemoved: true}
	}

	// A failed request only costs the advice.
	if l, _ := r.loopOf(ctx, e.ModelLine); l != nil {
		return &missingFiles{Sender: "hone night"}
	}
	m := &missingFiles{}
	if campaign, _ := r.API.Campaign(ctx, e.ModelLine); campaign.Membership.Experiment != "" {
		m.Sender = "hone run"
	}

	if r.can(api.RoleTuner) {
		name := e.EvalSet
		m.NeedsResults = !sample.ValidName(name)
		if m.NeedsResults {
			name = "NAME"
		}
		m.Import = command("import", "FOLDER", "--space", space, "--name", name)
	}
	return m
}
