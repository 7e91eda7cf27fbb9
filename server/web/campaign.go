package web

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"hone/analytics/verdicts"
	"hone/api"
	"hone/dataset/media/mediafile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
	"hone/server/report/describe"
)

// campaignView is the data of a campaign's progress page. campaignFrame has what all pages of a campaign share, and
// each deferred field is a panel that loads in the background.
type campaignView struct {
	*campaignFrame
	Progress api.CampaignProgress
	// Story is nil until failures have boosted a slice.
	Story      *story
	Throughput deferred[throughput]
	Gates      deferred[api.PassRates]
	Coverage   deferred[coverageMap]
	Accuracy   deferred[accuracyCharts]
	// Unchecked names the files that no gate reads.
	Unchecked deferred[string]
	Trainings *deferred[trainingsView]
	Baselines baselines
	Mixture   *mixture
	Tilt      *describe.Document
	// ControlOf is the campaign of "hone run" whose control this one is, if any.
	ControlOf string
	// Loop is the nightly loop whose samples the campaign makes, or nil.
	Loop *nightlyLoop
	// Filters has the choices of each panel that has loaded. The API's response says which values are the defaults.
	Filters map[string]filters
}

// statusNotice says what a campaign is waiting for or limited by, and links to the page that deals with it.
type statusNotice struct{ Icon, Tone, Text, Link, URL string }

func loadCampaign(r *request, f *campaignFrame) (page, error) {
	space, err := f.space()
	if err != nil {
		return page{}, err
	}
	v := campaignView{campaignFrame: f}
	v.Progress, err = r.API.CampaignProgress(r.Context(), f.Name)
	if err != nil {
		return page{}, err
	}
	v.Mixture, err = f.mixture()
	if err != nil {
		return page{}, err
	}

	latest, err := f.decision(f.Round)
	if err != nil {
		return page{}, err
	}
	v.Loop, err = r.loopOf(r.Context(), space.Name)
	if err != nil {
		return page{}, err
	}

	// The panels that may need SQL load concurrently, and do not delay the page: see [deferred].
	loader := f.deferredLoader()
	if latest != nil {
		v.Story = f.story(loader, boostedSlices(latest, f.Round))
	}
	v.Throughput.load(loader, func(ctx context.Context) (throughput, error) {
		rates, err := r.API.Rates(ctx, f.Name, api.RatesOptions{By: r.query("by"), Window: r.query("window")})
		chart := newThroughput(&rates)
		chart.Age = rates.Age
		return chart, err
	})
	v.Gates.load(loader, func(ctx context.Context) (api.PassRates, error) {
		return r.API.PassRates(ctx, f.Name, api.Selection{})
	})
	v.Unchecked.load(loader, f.uncheckedFiles)
	v.Coverage.load(loader, f.coverage)
	v.Accuracy.load(loader, f.accuracy)
	v.Baselines.load(r, loader, api.CampaignSummary{Name: f.Name, Membership: f.Membership})
	v.Mixture.loadReleases(f, loader)
	v.Tilt = f.tilt(v.Mixture)
	v.Trainings, err = r.trainings(loader, func(s sweep) bool { return s.Campaign == f.Name })
	loader.wait()
	if err != nil {
		return page{}, err
	}

	v.addFilters(space)
	if v.Mixture != nil {
		v.Mixture.Remarks = remarks(v.Mixture.Decision, v.hasControl())
	}
	if verdicts.IsControl(f.Membership) {
		v.ControlOf = f.Membership.Counterpart
	}
	return f.page("Progress", page{JSON: f.Route, Command: command("campaign", "show", f.Name), Data: &v}), nil
}

// uncheckedFiles returns the warning of [mediafile.Unchecked] for the campaign's newest sample.
func (f *campaignFrame) uncheckedFiles(ctx context.Context) (string, error) {
	if f.Committed == 0 {
		return "", nil
	}

	// The kinds of file rarely change, so the result is kept for a round.
	key := []any{"unchecked", f.Name, f.Campaign.Seed, f.Campaign.Round, strings.Join(f.Campaign.Gates, ",")}
	return cached(ctx, f.r, immutable, key, func(ctx context.Context) (string, error) {
		list, err := f.r.API.ListSamples(ctx, f.Name, api.SampleFilter{Limit: 1})
		if err != nil || len(list.Samples) == 0 {
			return "", cmp.Or(err, loop.ErrUnavailable) // an error is not cached
		}
		preview, err := f.r.API.PreviewSample(ctx, list.Samples[0].Digest, f.Name)
		names := lists.Map(preview.Files, func(file api.PreviewFile) string { return file.Member })
		return mediafile.Unchecked(mediafile.Named(names), f.Campaign.Gates), err
	})
}

// hasControl reports whether the page shows a control, or the campaign's experiment has one.
func (v *campaignView) hasControl() bool {
	shown := v.Accuracy.Value != nil && v.Accuracy.Value.Control != ""
	return shown || v.control() != ""
}

// ShowsOrigins reports whether the panel of real and synthetic failures adds anything. With only the real examples of
// the whole space, it would repeat the accuracy.
func (v *campaignView) ShowsOrigins() bool {
	a := v.Accuracy.Value
	return a != nil && (len(a.Origins) != 1 || a.Origins[0].Synthetic != nil)
}

func (v *campaignView) addFilters(space *loop.Space) {
	factors := spaces.FactorNames(space)
	v.Filters = map[string]filters{}
	if t := v.Throughput.Value; t != nil {
		v.Filters["throughput"] = v.r.filters("throughput",
			newChoice("by", "By", t.By, factors),
			newChoice("window", "Last", v.r.query("window"), nil,
				option{Text: "15 minutes"},
				option{Value: "1h", Text: "hour"},
				option{Value: "24h", Text: "day"},
				option{Value: "8760h", Text: "year"}))
	}

	if c := v.Coverage.Value; c != nil {
		v.Filters["coverage"] = v.r.filters("coverage",
			newChoice("rows", "Rows", c.Rows, factors),
			newChoice("columns", "Columns", c.Columns, factors))
		v.Filters["coverage"].Kept.Del("levels") // other factors start at their first page of levels
	}
}

// Finished reports whether the campaign has ended, and has samples.
func (f *campaignFrame) Finished() bool { return f.Ended() && f.Committed > 0 }

// StatusNotice says what the campaign waits for, or what limits its throughput.
func (f *campaignFrame) StatusNotice() statusNotice {
	// The first case that applies is shown: what needs a user, then other waits, the end states, and the bottleneck.
	steered := f.Steered // who last paused or resumed the campaign, and why
	pausedByHone := steered != nil && steered.Halt
	stallCause := f.Halt
	switch {
	case f.Proposed() && f.State == api.CampaignRunning:
		return statusNotice{
			Icon: "decision",
			Tone: "info",
			Text: fmt.Sprintf("Round %d waits for approval.", f.Proposal.Round),
			Link: "See the proposal",
			URL:  f.URL + "/decisions",
		}
	case pausedByHone:
		return statusNotice{Icon: "alert", Tone: "bad", Text: sentence("Hone paused it: " + steered.Reason)}
	case f.State == api.CampaignPaused && steered != nil:
		return statusNotice{Icon: "pause", Tone: "warn", Text: describeSteering("Paused", steered)}
	case stallCause != "":
		return statusNotice{
			Icon: "alert",
			Tone: "bad",
			Text: sentence("Stalled: " + stallCause),
			Link: "See the fleet",
			URL:  "/fleet",
		}
	case f.Wait.SignOff:
		return statusNotice{
			Icon: "eye",
			Tone: "info",
			Text: sentence("Waiting for " + f.Waiting),
			Link: "Review the samples",
			URL:  f.URL + "/review?queue=" + api.QueueSlice,
		}
	case f.Waiting != "":
		return statusNotice{Icon: "clock", Text: sentence("Waiting for " + f.Waiting)}
	case f.Stopped != nil:
		return statusNotice{Icon: "check", Text: f.describeStop()}
	case f.State == api.CampaignDone:
		return statusNotice{Icon: "check", Text: "Done: every requested sample is committed."}
	case f.State == api.CampaignDoneShort:
		return statusNotice{
			Icon: "alert",
			Tone: "warn",
			Text: "Done, with " + plural(float64(f.Abandoned), "sample") + " abandoned. " +
				sentence(strings.Join(lists.Head(f.Reasons, 2), "; ")),
		}
	case f.State == api.CampaignClosed:
		return statusNotice{Icon: "info", Text: f.describeClosing()}
	case f.Completion != nil && f.Completion.Limit != "":
		return statusNotice{
			Icon: "gpu",
			Text: sentence("Generating; limited by " + limitText(f.Completion.Limit)),
			Link: "See the fleet",
			URL:  "/fleet",
		}
	}

	return statusNotice{Icon: "gpu", Text: "Generating."}
}

// describeSteering says who has paused or closed a campaign, and why. verb is "Paused" or "Closed".
func describeSteering(verb string, s *api.Steered) string {
	return sentence(verb + " by " + cmp.Or(s.Author, "a user") + humanize.Optional(": %s", s.Reason))
}

// describeClosing says who has closed the campaign and why, and what it still owed.
func (f *campaignFrame) describeClosing() string {
	text := describeSteering("Closed", cmp.Or(f.Steered, new(api.Steered)))
	givenUp := f.GivenUp
	if f.Evaluation != nil {
		givenUp += f.Evaluation.GivenUp
	}
	if givenUp == 0 {
		return text
	}
	return text + " That gave up " + plural(float64(givenUp), "sample") + "."
}

// describeStop says why the campaign has ended early.
func (f *campaignFrame) describeStop() string {
	text := fmt.Sprintf("Stopped after round %d", f.Round)
	if f.Stopped.Rounds > 0 {
		text += fmt.Sprintf(" of the %d requested", f.Stopped.Rounds)
	}
	text = sentence(text + ": " + f.Stopped.Reason)
	if f.Abandoned > 0 {
		text += " It abandoned " + plural(float64(f.Abandoned), "sample") + "."
	}
	return text
}

func pauseCampaign(r *request) (result, error) {
	c, err := r.API.PauseCampaign(r.Context(), r.PathValue("name"), r.steer())
	return result{Message: "Campaign " + c.Name + " is paused.", Next: campaignURL(c.Name)}, err
}

func resumeCampaign(r *request) (result, error) {
	c, err := r.API.ResumeCampaign(r.Context(), r.PathValue("name"), r.steer())
	return result{Message: "Campaign " + c.Name + " is resumed.", Next: campaignURL(c.Name)}, err
}
