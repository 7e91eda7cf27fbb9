package web

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"hone/api"
	"hone/loop"
	"hone/spec"
)

// overrides is the pins and bans in the latest version of a campaign's policy.
type overrides struct {
	api.Definition
	CanEdit bool
	Rows    []overrideRow
	Omitted int
	Actions []form
	// Adopt switches the campaign to this version, and Changes are what that changes.
	Behind  bool
	Adopt   *form
	Changes []loop.PolicyChange
}

type overrideRow struct {
	loop.Override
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
	name, used := splitVersion(f.Policy)
	latest, err := r.API.ShowPolicy(r.Context(), name, 0)
	if err != nil {
		return nil, err
	}
	policy, err := remember(r.Context(), r, immutable, []any{name, latest.Version}, func(context.Context) (loop.Policy, error) {
		return spec.ParsePolicy([]byte(latest.Document))
	})
	if err != nil {
		return nil, err
	}
	o := &overrides{Definition: latest, CanEdit: r.can(api.RoleTuner) && r.owns("policy", name, latest.Owner)}
	add := func(list []loop.Override, kind badge, undo string) {
		o.Omitted += max(0, len(list)-maxRowForms)
		for _, override := range first(list, maxRowForms) {
			row := overrideRow{Override: override, Name: sliceName(override.Slice), URL: f.SliceURL(override.Slice), Kind: kind}
			if o.CanEdit {
				row.Remove = new(o.override(f, undo, override.Slice))
			}
			o.Rows = append(o.Rows, row)
		}
	}
	add(policy.Pins, badge{"pinned", "info"}, "unpin")
	add(policy.Bans, badge{"banned", "warn"}, "unban")
	if o.CanEdit {
		o.Actions = []form{o.override(f, "pin", nil), o.override(f, "ban", nil)}
	}
	// The latest version may be a canary, which the campaign runs beside its own.
	if o.Behind = used < latest.Version && f.Canary == nil && !f.Ended(); !o.Behind {
		return o, nil
	}
	o.Adopt = f.adoption("policy", name, latest.Version)
	diff, err := remember(r.Context(), r, immutable, []any{name, used, latest.Version}, func(ctx context.Context) (api.PolicyDiff, error) {
		return r.API.PolicyDiff(ctx, name, used, latest.Version)
	})
	o.Changes = first(diff.Changes, maxParts)
	return o, err
}

// override returns the form of hone policy VERB. Without a slice, it asks for one.
func (o *overrides) override(f *campaignFrame, verb string, slice map[string]string) form {
	label, version := strings.ToUpper(verb[:1])+verb[1:], strconv.Itoa(o.Version)
	digest := sha256.Sum256([]byte(sliceName(slice))) // an ID that stays with the slice when other rows change
	a := form{ID: fmt.Sprintf("%s-%.6x", verb, digest[:]), Label: label, Title: label + " a slice",
		URL: f.URL + "/overrides/" + verb, Hidden: map[string]string{"policy": o.Name, "expected": version}, Command: command("policy", verb, o.Name, "--expect", version),
		Text: fmt.Sprintf("This creates policy %s@%d. A campaign uses it once it is switched to that version.", o.Name, o.Version+1)}
	expires := field{Name: "expires", Label: "Last day (optional)", Example: "YYYY-MM-DD", Optional: true}
	switch verb {
	case "pin":
		a.Text, a.Fields = "The slice gets this share of every round, whatever the evidence. "+a.Text, []field{shareField, requiredReason, expires}
	case "ban":
		a.Text, a.Fields = "The slice is never boosted, but the base still draws from it. "+a.Text, []field{requiredReason, expires}
	default:
		a.Reason = true
	}
	return onSlice(a, slice)
}

func changeOverride(r *request) (result, error) {
	slice, err := r.postedSlice()
	if err != nil {
		return result{}, err
	}
	why, err := r.because()
	if err != nil {
		return result{}, err
	}
	ctx, policy, expires := r.Context(), r.PostFormValue("policy"), strings.TrimSpace(r.PostFormValue("expires"))
	var edited api.PolicyEdited
	switch verb := r.PathValue("verb"); verb {
	case "pin":
		pin := api.Pin{Slice: slice, Expires: expires, Because: why}
		if pin.Share, err = r.postedShare(); err == nil {
			edited, err = r.API.PinSlice(ctx, policy, pin)
		}
	case "ban":
		edited, err = r.API.BanSlice(ctx, policy, api.Ban{Slice: slice, Expires: expires, Because: why})
	case "unpin":
		edited, err = r.API.UnpinSlice(ctx, policy, api.Release{Slice: slice, Because: why})
	case "unban":
		edited, err = r.API.UnbanSlice(ctx, policy, api.Release{Slice: slice, Because: why})
	default:
		err = loop.NotFound("action", "there is no action %q", verb)
	}
	// A slice's view leaves for the page that has the next step.
	return result{Message: fmt.Sprintf("Policy %s is now at version %d.", policy, edited.Version), Next: decisionsURL(r) + "#overrides", Leave: r.PostFormValue("leave") != ""}, err
}

// because returns the author and reason of a posted form, and the version that it showed.
func (r *request) because() (api.Because, error) {
	expected, err := postedNumber("expected", r.PostFormValue("expected"))
	why := r.steer()
	return api.Because{Author: why.Author, Reason: why.Reason, Expected: expected}, err
}

// adoption returns the form that switches the campaign to a version of its "policy" or "space", or nil if the visitor
// may not.
func (f *campaignFrame) adoption(kind, name string, version int) *form {
	if !f.CanTune {
		return nil
	}
	to := fmt.Sprintf("%s@%d", name, version)
	return &form{ID: fmt.Sprintf("adopt-%s-%d", kind, version), Label: "Switch to " + to, Title: "Switch " + f.Name + " to " + kind + " " + to, Tone: "primary", Reason: true,
		Text: "It applies from the next round on. A round that waits for approval is proposed again.", URL: f.URL + "/" + kind,
		Hidden: map[string]string{"version": strconv.Itoa(version), "name": name}, Command: command("campaign", kind, f.Name, to)}
}

func adoptPolicy(r *request) (result, error) {
	version, err := postedNumber("version", r.PostFormValue("version"))
	if err != nil {
		return result{}, err
	}
	c, err := r.API.AdoptPolicy(r.Context(), r.PathValue("name"), api.Adopt{Policy: r.PostFormValue("name"), Version: version, Steer: r.steer()})
	return result{Message: "Campaign " + c.Name + " now uses " + c.Policy + ".", Next: decisionsURL(r)}, err
}
