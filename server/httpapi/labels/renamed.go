package labels

import (
	"cmp"
	"context"
	"slices"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop/evidence"
)

// renaming has the present name for each former name of a queue's classes. The stored labels and predictions keep the
// names that they were given with.
type renaming map[string]string

// renamingOf returns the classes of a dataset's queue that the space has renamed, once a request offers the new name.
func (c *routes) renamingOf(ctx context.Context, l *state.Labelling, dataset string) renaming {
	var byFactor map[string]map[string]string
	c.View(ctx, func(s *state.State) { byFactor = s.RenamedLevels(l.Space) })
	if len(byFactor) == 0 {
		return nil
	}

	var newest, all []string
	for i := range l.Requests {
		if request := &l.Requests[i]; request.Queued() && request.Dataset == dataset {
			newest = request.Classes
			all = append(all, newest...)
		}
	}
	earlier := evidence.NewClasses(nil /* renamed */, all)
	renamed := renaming{}
	for _, levels := range lists.SortedValues(byFactor) {
		spell := evidence.NewClasses(levels, newest).SpellAs(newest)
		for former := range levels {
			if name := earlier.Spell(former); spell(name) != name && slices.Contains(newest, spell(name)) {
				renamed[name] = spell(name)
			}
		}
	}
	return renamed
}

func (r renaming) present(class string) string { return cmp.Or(r[class], class) }

// inItem gives the classes of an item's label and prediction their present names.
func (r renaming) inItem(item api.LabelledItem) api.LabelledItem {
	if len(r) == 0 {
		return item
	}
	item.Label = item.WithClasses(r.present)
	if p := item.Prediction; p != nil { // predictionOf has made it
		p.Class = r.present(p.Class)
		for i := range p.Boxes {
			p.Boxes[i].Class = r.present(p.Boxes[i].Class)
		}
	}
	return item
}

// inList returns the distinct present names of some classes.
func (r renaming) inList(classes []string) (present []string) {
	if len(r) == 0 {
		return classes
	}
	for _, class := range classes {
		present = lists.AppendUnique(present, r.present(class))
	}
	return present
}
