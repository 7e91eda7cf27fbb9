package export

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
)

// renaming gives the classes that a space has renamed their present names. A sample's files keep the name that it was
// generated with. The zero value renames nothing.
type renaming struct {
	classes   *evidence.Classes
	isRenamed map[string]bool // by present name
}

// newRenaming takes the present name for each former one, and the lists of classes that must stay apart.
func newRenaming(renamed map[string]string, known ...[]string) renaming {
	classes := evidence.NewClasses(renamed, known...)
	return renaming{classes, lists.Set(lists.Map(lists.SortedValues(renamed), classes.Spell))}
}

// present returns the present name of a renamed class, and any other class as it is.
func (r renaming) present(class string) string {
	if len(r.isRenamed) == 0 || !r.isRenamed[r.classes.Spell(class)] {
		return class
	}
	return r.classes.Spell(class)
}

// inValidation returns a copy of a set, which may be nil, whose classes have their present names.
func (r renaming) inValidation(v *validationSet) *validationSet {
	if v == nil {
		return nil
	}
	renamed := *v
	renamed.classes = withNames(v.classes, r.present)
	return &renamed
}

func withNames(classes []loop.ObjectClass, nameOf func(string) string) []loop.ObjectClass {
	return lists.Map(classes, func(class loop.ObjectClass) loop.ObjectClass {
		class.Name = nameOf(class.Name)
		return class
	})
}

// loadRenaming reads the former names of the class factor's levels, and describes them. It returns "" if there are none.
func (e *Export) loadRenaming(ctx context.Context) (description string, _ error) {
	header, err := e.client.RowsHeader(ctx, e.dataset.Name, e.dataset.Version, e.dataset.Samples)
	if err != nil || len(header.Renamed) == 0 {
		return "", err
	}
	if err := e.loadQuotaBy(ctx); err != nil {
		return "", err
	}
	factor := e.classFactorOf(&header)
	if len(header.Renamed[factor]) == 0 {
		return "", nil
	}

	e.renaming = newRenaming(header.Renamed[factor], header.Levels[factor])
	e.options.Numbering.Classes = lists.Map(e.options.Numbering.Classes, func(class api.NumberedClass) api.NumberedClass {
		class.Name = e.renaming.present(class.Name)
		return class
	})
	formers := lists.SortedKeys(header.Renamed[factor])
	return strings.Join(lists.Map(formers, func(name string) string { return name + " → " + header.Renamed[factor][name] }), ", "), nil
}

// registerClasses has the space number some classes, and returns all of its classes. A renamed class keeps its number.
func (e *Export) registerClasses(ctx context.Context, spaceName string, classes []loop.ObjectClass) ([]loop.ObjectClass, error) {
	if len(e.renaming.isRenamed) == 0 {
		return e.client.RegisterClasses(ctx, spaceName, classes)
	}
	numbered, err := e.client.RegisterClasses(ctx, spaceName, nil /* only read */)
	if err != nil {
		return nil, err
	}

	// The space may have numbered several names of one class. Only one of them stands for that class.
	names := lists.Map(numbered, func(class loop.ObjectClass) string { return class.Name })
	formerOf := map[string]string{}
	for _, name := range slices.Backward(names) {
		if present := e.renaming.present(name); !slices.Contains(names, present) {
			formerOf[present] = name
		}
	}

	all, err := e.client.RegisterClasses(ctx, spaceName, withNames(classes, func(name string) string { return cmp.Or(formerOf[name], name) }))
	return withNames(all, func(name string) string {
		if present := e.renaming.present(name); formerOf[present] == name {
			return present
		}
		return name
	}), err
}
