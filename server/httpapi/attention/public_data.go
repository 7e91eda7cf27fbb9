package attention

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/server/httpapi/route"
)

// Stored data keep their visibility, so an upgrade or a new owner can leave an owner's data public although nobody has
// shared them (C39). The items of this file name such data.

// publicSpace is an owner's space that states no visibility, with its real datasets.
type publicSpace struct {
	name, owner string
	datasets    []string
}

// publicSpaces returns those spaces. canSee keeps the list from telling other teams where to look.
func publicSpaces(s *state.State, canSee func(owner string) bool) (spaces []publicSpace) {
	if !s.HasTokens() {
		return nil
	}

	datasets := s.PublicRealData()
	for _, v := range s.Spaces() {
		space := publicSpace{name: v.Space.Name, owner: s.SpaceOwner(v.Space.Name), datasets: datasets[v.Space.Name]}
		if len(space.datasets) > 0 {
			space.owner = cmp.Or(space.owner, s.AssignedOwner(route.Dataset, space.datasets[0]))
		}
		if space.owner != "" && canSee(space.owner) && s.PublicByDefault(space.name) == space.name {
			spaces = append(spaces, space)
		}
	}
	return spaces
}

// publicRows is a result of [route.Server.PublicRows], and its time.
type publicRows struct {
	tables []string
	at     time.Time
}

// publicData returns an item for each of the spaces that has real data.
func (o *Source) publicData(ctx context.Context, spaces []publicSpace) (items []api.Attention) {
	for _, space := range spaces {
		cached, _ := o.publicRows.Load(space.name)
		rows, _ := cached.(publicRows)
		if time.Since(rows.at) > recountAfter {
			if tables, err := o.server.PublicRows(ctx, space.name); err == nil { // a busy view keeps the last result
				rows = publicRows{tables, time.Now()}
				o.publicRows.Store(space.name, rows)
			}
		}

		names := slices.Concat(humanize.Abbreviate(space.datasets, 8),
			lists.Map(rows.tables, func(table string) string { return space.name + "." + table }))
		if len(names) == 0 {
			continue
		}
		items = append(items, api.Attention{
			Kind:    api.AttentionReview,
			ID:      itemID("public", space.name),
			Space:   space.name,
			Owner:   space.owner,
			Command: "hone space show " + space.name,
			Summary: fmt.Sprintf("Every token can read the real data %s. In the document of space %s, add visibility: "+
				"private with owner: %s, or visibility: public", humanize.List(names), space.name, space.owner),
		})
	}
	return items
}

// mayHavePublicAssets reports whether a server that teams share has imported assets without a visibility.
func mayHavePublicAssets(s *state.State) bool {
	hasOwners := func(t state.Token) bool { return len(t.Owners) > 0 }
	return s.HasAssetsWithoutVisibility() && slices.ContainsFunc(s.Tokens(), hasOwners)
}

// publicAssets returns an item if some assets are public only because nobody has stated their visibility.
func (o *Source) publicAssets(ctx context.Context) []api.Attention {
	type asset struct {
		Name  string
		Total int
	}
	found, err := route.Select[asset](ctx, o.server.TrustedQueries, queries.Text("assets_without_visibility"),
		o.server.Node.Sequence())
	if err != nil || len(found) == 0 { // a busy view delays the item
		return nil
	}

	names := lists.Map(found, func(a asset) string { return a.Name })
	return []api.Attention{{
		Kind:    api.AttentionReview,
		ID:      itemID("public-assets", ""),
		Command: `hone asset list --where "visibility IS NULL"`,
		Summary: fmt.Sprintf("Every token can read %s, such as %s. Import them again with --visibility private or "+
			"--visibility public", humanize.Count(found[0].Total, "asset"), humanize.List(names)),
	}}
}
