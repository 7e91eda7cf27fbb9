package labelling

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hone/api"
	"hone/api/spec"
	"hone/internal/invalid"
	"hone/internal/lists"
)

// NoneOfThese is the answer for an example of no class, in tables and in Label Studio.
const NoneOfThese = "none of these"

// Answer is a label that was read from a file or from a labelling tool.
type Answer struct {
	api.Label
	Author string
	// Position is its line or task, for errors.
	Position string
	// GivenAt is when it was last changed, if HasOwnTime is set, and otherwise when its file was.
	GivenAt    time.Time
	HasOwnTime bool
	// Restores is set if it was corrected, and its author has given it again since.
	Restores bool
	// RegionClasses are the classes in its annotation.
	RegionClasses []string
	// Invalid says why its annotation cannot be stored. That matters only if the request has the example.
	Invalid error
}

// Omission is the error for an example whose answers are left out.
type Omission struct {
	Example string
	Cause   error
}

// ByExample indexes items by the names of their examples.
func ByExample(items []api.LabelledItem) map[string]api.LabelledItem {
	index := map[string]api.LabelledItem{}
	for _, item := range items {
		index[item.Example] = item
	}
	return index
}

// Resolver replaces the examples and classes of answers by a request's spellings of them.
type Resolver struct {
	request        *api.LabelRequest
	names, offered []string
	// examples and classes map each text that a spreadsheet may have made of a name to that name.
	examples, classes spellings
}

// NewResolver returns the resolver for a request.
func NewResolver(request *api.LabelRequest) *Resolver {
	r := &Resolver{request: request}
	r.names = lists.Map(request.Examples, func(item api.LabelledItem) string { return item.Example })
	r.offered = append(slices.Clip(request.Classes), NoneOfThese)
	r.examples = spellingsOf(r.names)
	r.classes = spellingsOf(r.offered)
	return r
}

// Resolve corrects the spellings of an answer. It returns an error if the answer is invalid, or has an unknown name.
func (r *Resolver) Resolve(a *Answer) error {
	if a.Invalid != nil {
		return fmt.Errorf("%s: %w: correct it in Label Studio", a.Position, a.Invalid)
	}
	unknown := func(kind, text string, known []string) error {
		return invalid.Errorf(a.Position, "request %s has no %s %q", r.request.Name, kind, text).
			WithRemedy("%s", spec.Suggest(text, known))
	}

	name := r.examples.find(a.Example)
	if name == "" {
		return unknown("example", a.Example, r.names)
	}
	a.Example = name

	// A request without classes accepts any class. Otherwise a region's class must be spelt exactly, whereas the
	// class of the whole example may be spelt as a spreadsheet or a person would change it.
	hasClasses := len(r.request.Classes) > 0
	for _, class := range a.RegionClasses {
		if hasClasses && r.classes[class] != class {
			return unknown("class", class, r.request.Classes)
		}
	}
	if a.Class != "" {
		folded, _ := spec.LevelOf(a.Class, r.offered) // a looser match, as for the levels of a factor
		class := cmp.Or(r.classes.find(a.Class), folded)
		if class == "" && hasClasses {
			return unknown("class", a.Class, r.offered)
		}
		a.Class = cmp.Or(class, nameOf(a.Class))
	}
	if a.Class == NoneOfThese {
		a.Label = api.Label{Example: name, None: true}
	}
	return nil
}
