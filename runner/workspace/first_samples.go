package workspace

import (
	"context"
	"time"

	"hone/api"
	"hone/internal/wait"
	"hone/loop"
	"hone/runner/console"
)

// NewPreview returns the printer of the first samples.
func (w *Workspace) NewPreview() *console.Preview {
	preview := &console.Preview{Masks: w.Masks.MaskMeaning, Gates: w.BaseCampaign.Gates, Notef: w.Notef}
	if w.Script.Format != "yolo" && w.Script.Format != "coco" { // in those formats, only the objects have classes
		preview.ClassFactor = w.ClassFactor()
	}
	return preview
}

// WatchFirstSamples prints the first samples of a campaign that the built-in generator or a fleet generates. Those of
// the project's own generator are printed by its worker, before their unit is complete.
func (w *Workspace) WatchFirstSamples(ctx context.Context, preview *console.Preview, campaign string) (stop func()) {
	if w.Campaigns.PinnedGenerator != "" || !w.Campaigns.Created {
		return func() {}
	}

	polling, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for isPolling := true; isPolling && !preview.IsFull(); {
			isPolling = wait.Sleep(polling, 500*time.Millisecond)
			w.fetchFirstSamples(ctx, preview, campaign)
		}
	}()

	return func() {
		cancel()
		<-done
	}
}

// fetchFirstSamples ignores errors: the run notices an outage by itself.
func (w *Workspace) fetchFirstSamples(ctx context.Context, preview *console.Preview, campaign string) {
	list, _ := w.Client.ListSamples(ctx, campaign, api.SampleFilter{Limit: console.PreviewCount})
	for _, listed := range list.Samples {
		scenario := api.Described{Scenario: map[string]any{}}
		for factor, level := range listed.Levels {
			scenario.Scenario[factor] = level
		}

		for sample, err := range w.Client.Samples(ctx, []loop.Digest{listed.Digest}) {
			if err == nil {
				preview.Add(listed.Sample, &scenario, sample.Members)
			}
		}
	}
}
