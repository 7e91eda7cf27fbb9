package web

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"hone/api"
	"hone/api/spec"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// overrides is the pins and bans in the latest version of a campaign's policy. A pin gives a slice a fixed share of
// every round, and a ban keeps a slice from being boosted.
type overrides struct {
	api.Definition
	CanEdit, IsBuiltIn bool
	Rows               []overrideRow
	Omitted            int // the pins and bans beyond maxRowForms of each kind, which get no row
	Actions            []form
	// Behind is set if the campaign uses an older version. Adopt then switches it to this one, and Changes lists the
	// differences.
	Behind  bool
	Adopt   *form
	Changes []decide.PolicyChange
}

// overrideRow is a pin or a ban in the table. Remove is nil if the visitor may not edit the policy.
type overrideRow struct {
	space.Override
	Name, URL string
	Kind      badge
	Remove    *form
}

// policy loads the overrides of the campaign's policy. They are nil if it has no policy.
func (f *campaignFrame) policy() (*overrides, error) {
	if f.Policy == "" {
		return nil, nil
	}

	r := f.r
	name, usedVersion := splitVersion(f.Policy)
	latest, err := r.API.ShowPolicy(r.Context(), name, 0) // version 0 is the latest
	if err != nil {
		return nil, err
	}

	policy, err := cached(r.Context(), r, immutable, []any{name, latest.Version},
		func(context.Context) (decide.Policy, error) {
			return spec.ParsePolicy([]byte(latest.Document))
		})
	if err != nil {
		return nil, err
	}

	view := &overrides{Definition: latest, IsBuiltIn: spec.BuiltInPolicy(name) != ""}
	isEditable := !view.IsBuiltIn && latest.Canary == nil // an edit would end a canary, and so is refused
	view.CanEdit = isEditable && r.can(api.RoleTuner) && r.owns("policy", name, latest.Owner)
	today := int(time.Now().Unix() / (24 * 60 * 60))
	add := func(list []space.Override, kind badge, noun string) {
		view.Omitted += max(0, len(list)-maxRowForms)
		for _, override := range lists.Head(list, maxRowForms) {
			row := overrideRow{
				Override: override,
				Name:     sliceName(override.Slice),
				URL:      f.SliceURL(override.Slice),
				Kind:     kind,
			}
			if override.Expired(today) {
				row.Kind = badge{Text: "expired " + noun}
				row.Share = 0
			}
			if view.CanEdit {
				row.Remove = new(view.override(f, "un"+noun, override.Slice))
			}
			view.Rows = append(view.Rows, row)
		}
	}
	add(policy.Pins, badge{"pinned", "info"}, "pin")
	add(policy.Bans, badge{"banned", "warn"}, "ban")
	view.addSignOffBans(f)
	if view.CanEdit {
		view.Actions = []form{view.override(f, "pin", nil), view.override(f, "ban", nil)}
	}

	// The latest version may be a canary, which the campaign runs beside its own.
	view.Behind = usedVersion < latest.Version && f.Canary == nil && !f.Ended()
	if !view.Behind {
		return view, nil
	}

	view.Adopt = f.adoptionForm("policy", name, latest.Version)
	diff, err := cached(r.Context(), r, immutable, []any{name, usedVersion, latest.Version},
		func(ctx context.Context) (api.PolicyDiff, error) {
			return r.API.PolicyDiff(ctx, name, usedVersion, latest.Version)
		})
	view.Changes = lists.Head(diff.Changes, maxParts)
	return view, err
}

// addSignOffBans adds the bans that are the campaign's own. They are in no policy, so no form removes them.
func (o *overrides) addSignOffBans(f *campaignFrame) {
	for _, ban := range f.SignOffBans {
		ban.Author = "" // Hone itself
		o.Rows = append(o.Rows, overrideRow{
			Override: ban,
			Name:     sliceName(ban.Slice),
			URL:      f.SliceURL(ban.Slice),
			Kind:     badge{"banned", "warn"},
		})
	}
}

// override returns the form of hone policy VERB. Without a slice, the form has a field for one.
func (o *overrides) override(f *campaignFrame, verb string, slice map[string]string) form {
	label := capitalise(verb)
	version := strconv.Itoa(o.Version)
	digest := sha256.Sum256([]byte(sliceName(slice))) // an ID that stays with the slice when other rows change
	out := form{
		ID:      fmt.Sprintf("%s-%.6x", verb, digest[:]),
		Label:   label,
		Title:   label + " a slice",
		URL:     f.URL + "/overrides/" + verb,
		Hidden:  map[string]string{"policy": o.Name, "expected": version},
		Command: command("policy", verb, o.Name, "--expect", version),
		Text: fmt.Sprintf("This creates policy %s@%d. A campaign uses it once it is switched to that version.",
			o.Name, o.Version+1),
	}

	expires := field{Name: "expires", Label: "Last day (optional)", Example: "YYYY-MM-DD", Optional: true}
	switch verb {
	case "pin":
		out.Text = "The slice gets this share of every round, whatever the evidence. " + out.Text
		out.Fields = []field{shareField, requiredReason, expires}
	case "ban":
		out.Text = "The slice is never boosted, but the base still draws from it. " + out.Text
		out.Fields = []field{requiredReason, expires}
	default:
		out.Reason = true
	}
	return onSlice(out, slice)
}

// changeOverride handles a form of [overrides.override]: it pins, bans, unpins or unbans a slice, which creates a
// version of the policy.
func changeOverride(r *request) (result, error) {
	slice, err := r.postedSlice()
	if err != nil {
		return result{}, err
	}

	audit, err := r.because()
	if err != nil {
		return result{}, err
	}

	ctx := r.Context()
	policy := r.PostFormValue("policy")
	expires := strings.TrimSpace(r.PostFormValue("expires"))
	var edited api.PolicyEdited
	switch verb := r.PathValue("verb"); verb {
	case "pin":
		pin := api.Pin{Slice: slice, Expires: expires, Because: audit}
		pin.Share, err = r.postedShare()
		if err == nil {
			edited, err = r.API.PinSlice(ctx, policy, pin)
		}
	case "ban":
		edited, err = r.API.BanSlice(ctx, policy, api.Ban{Slice: slice, Expires: expires, Because: audit})
	case "unpin":
		edited, err = r.API.UnpinSlice(ctx, policy, api.Release{Slice: slice, Because: audit})
	case "unban":
		edited, err = r.API.UnbanSlice(ctx, policy, api.Release{Slice: slice, Because: audit})
	default:
		err = loop.NotFound("action", "there is no action %q", verb)
	}

	// A form on a slice's page sets "leave", which navigates to the decisions page, where the campaign can be switched.
	return result{
		Message: fmt.Sprintf("Policy %s is now at version %d.", policy, edited.Version),
		Next:    decisionsURL(r) + "#overrides",
		Leave:   r.PostFormValue("leave") != "",
	}, err
}

// because returns the author and reason of a posted form, and the version that it showed.
func (r *request) because() (api.Because, error) {
	expected, err := postedNumber("expected", r.PostFormValue("expected"))
	audit := r.steer()
	return api.Because{Author: audit.Author, Reason: audit.Reason, Expected: expected}, err
}

// adoptionForm returns the form that switches the campaign to a version of its "policy" or "space", or nil if the
// visitor may not.
func (f *campaignFrame) adoptionForm(kind, name string, version int) *form {
	if !f.CanTune {
		return nil
	}

	target := humanize.Versioned(name, version)
	return &form{
		ID:      fmt.Sprintf("adopt-%s-%d", kind, version),
		Label:   "Switch to " + target,
		Title:   "Switch " + f.Name + " to " + kind + " " + target,
		Tone:    "primary",
		Reason:  true,
		Text:    "It applies from the next round on. A round that waits for approval is proposed again.",
		URL:     f.URL + "/" + kind,
		Hidden:  map[string]string{"version": strconv.Itoa(version), "name": name},
		Command: command("campaign", kind, f.Name, target),
	}
}

// adoptPolicy handles the form that switches a campaign to a version of a policy.
func adoptPolicy(r *request) (result, error) {
	version, err := postedNumber("version", r.PostFormValue("version"))
	if err != nil {
		return result{}, err
	}
	c, err := r.API.AdoptPolicy(r.Context(), r.PathValue("name"), api.Adopt{
		Policy:  r.PostFormValue("name"),
		Version: version,
		Steer:   r.steer(),
	})
	return result{Message: "Campaign " + c.Name + " now uses " + c.Policy + ".", Next: decisionsURL(r)}, err
}
