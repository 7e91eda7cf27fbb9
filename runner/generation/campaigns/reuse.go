package campaigns

import (
	"context"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/api"
	"hone/api/spec/specfile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	"hone/runner/generation/reuse"
	"hone/runner/project"
)

// On a fleet, campaigns share samples if they have the same label in the key reuse. Each experiment begins with a
// check: a small campaign with a fixed seed. Its label is the name of an earlier check that has made the same bytes, or
// else that of its own.

// WithReuseLabel gives a campaign's document the experiment's label, if it has one. As on one machine, all arms but the
// control share their samples.
func (d *Design) WithReuseLabel(document []byte, arm string) ([]byte, error) {
	label := d.Entry.Reuse
	if label == "" {
		return document, nil
	}
	if arm == arms.Control {
		label += "/" + arm
	}
	return project.WithKeys(document, true /* replace */, yaml.MapItem{Key: "reuse", Value: label})
}

// ReuseLabelOf returns the label of a campaign's experiment, or "".
func ReuseLabelOf(c *api.Campaign) string {
	label, _, _ := strings.Cut(specfile.ReuseLabel(c.Document), "/")
	return label
}

// EarlierCheck returns the check whose samples the run may reuse: that of the previous run, or else that of the latest
// finished campaign, which may be a colleague's. It returns "" if none has the generator, space and owner of own.
func (s *Set) EarlierCheck(ctx context.Context, own *api.Campaign, previous string) (string, error) {
	isAlike := func(c *api.Campaign) bool {
		isSameSpace := humanize.Unversioned(c.Space) == humanize.Unversioned(own.Space)
		return isSameSpace && c.Generator == own.Generator && c.Owner == own.Owner
	}
	if previous != "" {
		if c, err := s.Client.Campaign(ctx, previous); err != nil || isAlike(&c) { // a missing check matches no other
			return previous, ctx.Err()
		}
	}

	latestFirst := api.ListQuery{Search: own.Generator, Sort: "state", Limit: 100}
	list, err := s.Client.CampaignPage(ctx, api.CampaignEnded, latestFirst)
	for _, summary := range list.Campaigns {
		c, err := s.Client.Campaign(ctx, summary.Name)
		if err == nil && isAlike(&c) && reuse.IsCheck(ReuseLabelOf(&c)) {
			return ReuseLabelOf(&c), nil
		}
	}
	return "", err
}

// RunCheck completes a check.
func (f Follower) RunCheck(ctx context.Context, name string) (api.Campaign, error) {
	document, err := f.checkDocument(name)
	if err == nil {
		err = f.Create(ctx, name, document)
	}
	if err == nil {
		err = f.AwaitEnd(ctx, name)
	}
	if err != nil {
		return api.Campaign{}, err
	}
	return f.Client.Campaign(ctx, name)
}

// checkDocument keeps those keys of the project's campaign that concern the generator, or who pays for it.
func (d *Design) checkDocument(name string) ([]byte, error) {
	const seed = 0x636865636b // unlike those of experiments
	text, err := d.commonDocument(name, seed)
	if err != nil {
		return nil, err
	}
	var root yaml.MapSlice
	if err := yaml.UnmarshalWithOptions(text, &root, yaml.UseOrderedMap()); err != nil {
		return nil, err
	}

	wanted := yaml.MapSlice{{Key: "count", Value: reuse.CheckSize(&d.Space)}}
	if hold := root.ToMap()["hold"]; hold != nil {
		wanted = append(wanted, yaml.MapItem{Key: "where", Value: hold})
	}
	kept := []any{
		"name", "owner", "space", "generator", "seed", "settings", "settings_for",
		"price", "priority", "max_attempts", "forbid_licenses",
	}
	root = lists.Filter(root, func(item yaml.MapItem) bool { return slices.Contains(kept, item.Key) })
	root = append(root, d.mediaGateKey())
	return yaml.Marshal(append(root, yaml.MapItem{Key: "make", Value: []any{wanted}}))
}

// CompareChecks counts the attempts that have succeeded in both checks, with the same bytes and with others.
func (s *Set) CompareChecks(ctx context.Context, checks ...string) (same, different int) {
	digests := map[loop.Name]loop.Digest{}
	for _, check := range checks {
		for row, err := range s.Client.Manifest(ctx, check, 1) {
			name := loop.Name{Component: row.Component, Index: row.Index, Attempt: row.Attempt}
			earlier, isInBoth := digests[name]
			switch {
			case err != nil: // the check is unfinished, empty or deleted
				return 0, 0
			case !isInBoth:
				digests[name] = row.Digest
			case earlier == row.Digest:
				same++
			default:
				different++
			}
		}
	}
	return same, different
}
