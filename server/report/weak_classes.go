package report

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// weakClassRounds is the number of a campaign's latest rounds in the table of weak classes.
const weakClassRounds = 6

// weakClasses lists the classes that got the most extra samples because a model was weak on them.
type weakClasses struct {
	Campaign string
	Rounds   []int
	Classes  []*weakClass
	Omitted  int
}

type weakClass struct {
	Name     string
	Examples gallery
	// URL shows the Extra samples.
	URL    string
	Extra  uint64
	Rounds [weakClassRounds]weakRound
	factor string
}

type weakRound struct {
	// Share is the class's share of all training samples of the round.
	Share float64
	// Figure is the result of the previous model that caused the Extra samples.
	Figure string
	Extra  uint64
}

// MadeForWeakClass returns the SQL condition for the samples that a campaign made because a class was weak.
func MadeForWeakClass(campaign, class string) string {
	return queries.Text("made_for_weak_class", campaign, class)
}

// weakClasses returns nil if no class got extra samples.
func (q *querier) weakClasses(ctx context.Context, loader *galleryLoader) (*weakClasses, error) {
	table := &weakClasses{Campaign: q.arm.Name}
	for number := max(1, q.arm.Round-weakClassRounds+1); number <= q.arm.Round; number++ {
		round, err := q.client.Round(ctx, q.arm.Name, number, 0)
		if err != nil {
			return nil, err
		}
		table.addRound(q.arm.space, &round)
	}
	if len(table.Classes) == 0 {
		return nil, nil
	}

	lists.SortByDescending(table.Classes, func(c *weakClass) uint64 { return c.Extra })
	table.Omitted = max(0, len(table.Classes)-shownClasses)
	table.Classes = lists.Head(table.Classes, shownClasses)

	for _, class := range table.Classes {
		if err := q.addSharesAndImages(ctx, class, table.Rounds[0], loader); err != nil {
			return nil, err
		}
	}
	return table, nil
}

// addRound adds a column with a round's extra samples, and a row for each new class.
func (t *weakClasses) addRound(s *loop.Space, round *api.Round) {
	for _, c := range round.Decision.Components {
		if c.Reason == nil || c.Reason.Class == "" || c.Quota == 0 {
			continue
		}

		name := c.Reason.Class
		class, isListed := lists.First(t.Classes, func(class *weakClass) bool { return class.Name == name })
		if !isListed {
			class = &weakClass{Name: name, factor: classFactor(s, &c)}
			class.URL = "/campaigns/" + url.PathEscape(t.Campaign) + "/samples?weak_class=" + url.QueryEscape(name)
			t.Classes = append(t.Classes, class)
		}

		class.Extra += c.Quota
		cell := &class.Rounds[len(t.Rounds)]
		cell.Extra += c.Quota
		cell.Figure = classFigure(c.Reason)
	}
	t.Rounds = append(t.Rounds, round.Round)
}

// classFactor returns the factor or derived label to which the class of a component belongs.
func classFactor(s *loop.Space, c *api.Component) string {
	factor := lists.SortedKeys(c.Slice)[0]
	derived := lists.Find(s.Derived, func(d *space.Derived) bool { return slices.Contains(d.Levels, c.Reason.Class) })
	if derived == nil || c.Slice[factor] == c.Reason.Class {
		return factor
	}
	return derived.Name
}

func classFigure(reason *space.Reason) string {
	switch {
	case reason.Loss != nil:
		return fmt.Sprintf("%s %.3g", reason.Loss.Metric, reason.Loss.Slice)
	case reason.Graded != nil:
		return fmt.Sprintf("severity %.0f %%", 100*reason.Measured)
	}
	return fmt.Sprintf("%d of %d wrong", reason.Failures, reason.Rows)
}

func (q *querier) addSharesAndImages(ctx context.Context, class *weakClass, firstRound int, loader *galleryLoader) error {
	type roundShare struct {
		Round int
		Share float64
	}
	a := q.arm
	query := queries.Text("class_shares", a.schema, a.Name, class.factor, class.Name, firstRound, a.Round)
	shares, err := queryRows[roundShare](ctx, q, query)
	if err != nil {
		return err
	}
	for _, row := range shares {
		class.Rounds[row.Round-firstRound].Share = row.Share
	}

	class.Examples, err = loader.generated(ctx, q, class.Name, MadeForWeakClass(a.Name, class.Name), exampleGallery)
	return err
}
