package web

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/server/report/describe"
	"hone/server/resultcache"
)

const (
	// maxRulings is the number of past proposals that are shown. A ruling is a user's decision on a proposal.
	maxRulings = 10
	// maxRowForms is the number of a table's rows that get forms, which are most of a page's bytes.
	maxRowForms = 10
)

// decisionsView is the page on which users steer a campaign: proposed rounds, pins and bans, and drift.
type decisionsView struct {
	*campaignFrame
	// Next is the proposal that waits for approval, or a dry run that the visitor requested. It is nil if there is
	// neither.
	Next *deferred[proposal]
	// CanPreview reports whether there is a next round to preview. Propose requests another proposal after a rejection.
	CanPreview bool
	Propose    *form
	Rulings    []api.Proposal
	Overrides  *overrides
	Drift      deferred[drift]
}

// proposal is a preview of the next round.
type proposal struct {
	api.Preview
	Changes []shareChange // the slices whose share changes, up to maxParts
	Omitted int           // the number of further ones
	Shifts  []levelShift  // the levels whose share changes most
	Remarks []string
	Actions []form
}

// Origin names the policy versions and the models behind the round, and the releases that could generate it.
func (p proposal) Origin() string { return describe.Origin(p.Decision) }

type shareChange struct {
	api.ShareChange
	URL, Why string
	Actions  []form
}

func loadDecisions(r *request, f *campaignFrame) (_ page, err error) {
	v := decisionsView{campaignFrame: f, CanPreview: (f.Rounds == 0 || f.Round < f.Rounds) && f.State != api.CampaignClosed}
	v.Overrides, err = f.policy()
	if err != nil {
		return page{}, err
	}

	proposals, err := r.API.Proposals(r.Context(), f.Name)
	if err != nil {
		return page{}, err
	}

	// List the proposals that a user has ruled on, the latest first.
	ruled := slices.DeleteFunc(proposals, func(p api.Proposal) bool { return p.Ruling == nil })
	slices.Reverse(ruled)
	v.Rulings = lists.Head(ruled, maxRulings)

	if f.CanTune && f.Proposal != nil && f.Proposal.State == api.ProposalRejected {
		v.Propose = &form{
			ID:      "propose",
			Label:   "Propose again",
			Title:   fmt.Sprintf("Propose round %d again", f.Round+1),
			Reason:  true,
			Text:    "The round is decided again, without earlier amendments.",
			URL:     f.URL + "/propose",
			Command: command("round", "propose", f.Name),
		}
	}

	loader := f.deferredLoader()
	if f.Proposed() || (v.CanPreview && r.query("preview") != "") {
		v.Next = &deferred[proposal]{}
		v.Next.load(loader, f.proposal)
	}

	v.Drift.load(loader, f.drift)
	loader.wait()
	p := page{Title: "Decisions", JSON: f.Route + "/proposals", Command: command("round", "proposals", f.Name), Data: v}
	if v.Next != nil {
		p.JSON = fmt.Sprintf("%s/rounds/%d/preview", f.Route, f.Round+1)
		p.Command = command("round", "preview", f.Name)
	}
	return f.page("Decisions", p), nil
}

// proposal loads the preview of the next round. Its forms carry the digest of what it shows.
func (f *campaignFrame) proposal(ctx context.Context) (proposal, error) {
	// The preview is cached until its key or its revision changes. A dry run is outdated by any change of the state. A
	// waiting proposal is identified by its serial number in the key, so only the releases on the workers outdate it.
	revision := revisionAt(f.Sequence)
	serial := 0
	if f.Proposed() { // a proposal depends on nothing else in the state, apart from the estimate of its cost
		revision = resultcache.Revision{Inputs: f.workerReleases(ctx), Sequence: f.Sequence}
		serial = f.Proposal.Serial
	}

	canary := *cmp.Or(f.Canary, new(api.Canary))
	preview, err := cached(ctx, f.r, revision, []any{f.Name, f.Round, f.Version, serial, canary},
		func(ctx context.Context) (api.Preview, error) {
			preview, err := f.r.API.PreviewRound(ctx, f.Name, f.Round+1)
			if err == nil && f.Proposed() && preview.Digest != f.Proposal.Digest {
				err = fmt.Errorf("the proposal has just changed: %w", loop.ErrUnavailable)
			}
			return preview, err
		})
	if err != nil {
		return proposal{}, err
	}

	// List the slices whose share changes, each with its reason and its forms.
	view := proposal{Preview: preview, Omitted: max(0, len(preview.Slices)-maxParts)}
	view.Remarks = remarks(preview.Decision, f.control() != "")

	parts := describe.Parts(preview.Decision)
	canDecide := f.CanTune && f.Proposed() && preview.Void == "" // Void says why a proposal can no longer be opened
	for _, change := range lists.Head(preview.Slices, maxParts) {
		row := shareChange{ShareChange: change, URL: f.SliceURL(change.Slice)}
		for i := range parts {
			if slices.Contains(change.Components, parts[i].Number) {
				row.Why = f.addReason(row.Why, &parts[i], preview.Decision)
			}
		}
		if row.Why == "" && change.To <= 0 {
			row.Why = "No longer boosted."
		}

		if canDecide && len(change.Slice) > 0 && len(view.Changes) <= maxRowForms {
			id := strconv.Itoa(len(view.Changes))
			row.Actions = []form{
				onSlice(f.shareForm(&preview, id, "Set share"), change.Slice),
				onSlice(f.banForm(&preview, id), change.Slice),
			}
		}
		view.Changes = append(view.Changes, row)
	}

	// List the levels that shift most. The first round has no predecessor to compare with.
	for _, factor := range preview.Factors {
		for _, l := range factor.Levels {
			if preview.Round > 1 {
				view.Shifts = append(view.Shifts, f.levelShift(factor.Factor, l.Level, l.From, l.To))
			}
		}
	}
	view.Shifts = largestShifts(view.Shifts)

	if canDecide {
		reject := f.rulingForm(&preview, "reject", "Reject")
		reject.Tone = "danger"
		reject.Reason = false
		reject.Fields = []field{requiredReason}
		reject.Text = "The campaign then waits for new evidence, another policy, or a request for a new proposal."

		approve := f.rulingForm(&preview, "approve", "Approve")
		approve.Tone = "primary"
		approve.Text = "It opens exactly as shown, with " +
			plural(float64(preview.Price.Training), "training sample") + ". " + view.Origin()
		view.Actions = []form{onSlice(f.shareForm(&preview, "new", "Amend"), nil), reject, approve}
	}
	return view, nil
}

// workerReleases returns a text that changes with the releases on the first workers that have the campaign's generator.
func (f *campaignFrame) workerReleases(ctx context.Context) string {
	// After an error, the preview is only computed once more.
	fleet, _ := f.r.API.Fleet(ctx, "", api.ListQuery{Search: f.Generator, Sort: "name", Limit: pageSize})
	var releases []string
	for _, w := range fleet.Workers {
		releases = append(releases, w.Generators...)
	}
	return fmt.Sprint(lists.SortedKeys(lists.Set(releases)))
}

// rulingForm returns a form that acts on a proposal only if it is still the one that was previewed. Reason adds the
// standard field for a reason; forms that require one replace it with requiredReason.
func (f *campaignFrame) rulingForm(p *api.Preview, verb, label string) form {
	round := strconv.Itoa(p.Round)
	digest := p.Digest.String()
	return form{
		ID:      verb,
		Label:   label,
		Title:   label + " round " + round,
		Reason:  true,
		URL:     f.URL + "/rounds/" + round + "/" + verb,
		Hidden:  map[string]string{"digest": digest},
		Command: command("round", verb, f.Name, round, "--digest", digest[:len("sha256:")+12]),
	}
}

// shareForm returns a form that sets the share of a slice in a proposal. [onSlice] adds the slice.
func (f *campaignFrame) shareForm(p *api.Preview, id, label string) form {
	amendment := f.rulingForm(p, "amend", label)
	amendment.ID = "amend-" + id
	amendment.Reason = false
	amendment.Fields = []field{shareField, requiredReason}
	amendment.Title = fmt.Sprintf("Set the share of a slice in round %d", p.Round)
	amendment.Text = "This applies to one round, and makes a new proposal that needs approval."
	return amendment
}

// banForm is like shareForm, but excludes the slice from the proposal.
func (f *campaignFrame) banForm(p *api.Preview, id string) form {
	amendment := f.shareForm(p, id, "Ban")
	amendment.ID = "exclude-" + id
	amendment.Title = fmt.Sprintf("Ban a slice from round %d", p.Round)
	amendment.Fields = []field{requiredReason}
	amendment.Hidden["ban"] = "true"
	amendment.Command += " --ban"
	return amendment
}

// The fields that several forms have.
var (
	requiredReason = field{Name: "reason", Label: "Reason"}
	shareField     = field{Name: "share", Label: "Share of the training samples", Example: "10%"}
)

// onSlice makes a form act on a slice, which replaces "a slice" in its title. Without one, it adds a field for it. See
// [request.postedSlice].
func onSlice(f form, slice map[string]string) form {
	if len(slice) == 0 {
		f.Fields = append([]field{{Name: "where", Label: "Slice", Example: "factor=level & factor=level"}}, f.Fields...)
		return f
	}
	where := api.Where(slice)
	f.Title = strings.Replace(f.Title, "a slice", sliceName(slice), 1)
	f.URL = withWhere(f.URL, where)
	// command quotes its arguments, and starts with the program's name, which f.Command already has.
	f.Command += strings.TrimPrefix(command("--where", strings.Join(where, " & ")), "hone")
	return f
}

// postedSlice returns the slice of a form: from its URL, or as typed.
func (r *request) postedSlice() (map[string]string, error) {
	if slice := r.slice(); len(slice) > 0 {
		return slice, nil
	}
	return spec.ParsePredicates(r.PostFormValue("where"))
}

// postedShare reads the [shareField], which is like the flag --share.
func (r *request) postedShare() (float64, error) {
	text := r.PostFormValue("share")
	share, err := humanize.ParseShare(text)
	if err != nil || !(share > 0 && share < 1) {
		return 0, invalid.Errorf("share", "%q is not a share between 0 and 100%%", text).
			WithRemedy("for example 10%% or 0.1")
	}
	return share, nil
}

// postedNumber returns a number that the page put into a form, such as the version that it showed.
func postedNumber(name, text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, invalid.Errorf(name, "the form does not say what was shown").WithRemedy("reload the page")
	}
	return n, nil
}

func decisionsURL(r *request) string { return campaignURL(r.PathValue("name")) + "/decisions" }

// rulingAction returns the action that sends a ruling on a proposal. newState completes the sentence "Round N is".
func rulingAction(
	newState string, send func(r *request, round int, rule api.Rule) (api.Proposal, error),
) func(*request) (result, error) {
	return func(r *request) (result, error) {
		round, err := postedNumber("round", r.PathValue("round"))
		if err != nil {
			return result{}, err
		}
		digest, err := sample.ParseDigest(r.PostFormValue("digest"))
		if err == nil {
			_, err = send(r, round, api.Rule{Digest: digest, Steer: r.steer()})
		}
		return result{Message: fmt.Sprintf("Round %d is %s.", round, newState), Next: decisionsURL(r)}, err
	}
}

var (
	approveRound = rulingAction("approved", func(r *request, round int, rule api.Rule) (api.Proposal, error) {
		return r.API.ApproveRound(r.Context(), r.PathValue("name"), round, rule)
	})
	rejectRound = rulingAction("rejected", func(r *request, round int, rule api.Rule) (api.Proposal, error) {
		if rule.Reason == "" {
			return api.Proposal{}, invalid.Errorf("reason", "a rejection needs a reason").WithRemedy("say what should change")
		}
		return r.API.RejectRound(r.Context(), r.PathValue("name"), round, rule)
	})
	amendRound = rulingAction("amended, and waits for approval", sendAmendment)
)

// sendAmendment bans the posted slice from a proposed round, or pins its share.
func sendAmendment(r *request, round int, rule api.Rule) (api.Proposal, error) {
	slice, err := r.postedSlice()
	if err != nil {
		return api.Proposal{}, err
	}

	amend := api.Amend{Rule: rule}
	if r.PostFormValue("ban") != "" {
		amend.Bans = []space.Override{{Slice: slice}}
	} else {
		share, err := r.postedShare()
		if err != nil {
			return api.Proposal{}, err
		}
		amend.Pins = []space.Override{{Slice: slice, Share: share}}
	}
	return r.API.AmendRound(r.Context(), r.PathValue("name"), round, amend)
}

func proposeRound(r *request) (result, error) {
	p, err := r.API.ProposeRound(r.Context(), r.PathValue("name"), r.steer())
	return result{Message: fmt.Sprintf("Round %d is proposed again.", p.Round), Next: decisionsURL(r)}, err
}
