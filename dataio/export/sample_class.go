package export

import (
	"cmp"
	"fmt"
	"slices"

	"hone/api"
	"hone/dataio/trainingdata"
	"hone/internal/lists"
	"hone/loop/space"
)

// classOf returns a sample's class, or "". stated is that of its own file, which takes precedence over its scenario.
func (e *Export) classOf(row *api.Row, stated string) string {
	if stated != "" {
		return stated
	}
	if e.classFactor == nil {
		e.classFactor = new(e.chooseClassFactor())
	}
	return trainingdata.ClassOfScenario(&row.Described, *e.classFactor)
}

// chooseClassFactor returns the factor or derived label that is the class, and warns if another may be meant.
func (e *Export) chooseClassFactor() string {
	quotaBy := cmp.Or(e.header.QuotaBy, e.quotaBy)
	names := slices.Concat(factorNames(&e.header), e.header.Labels)
	chosen := space.ClassFactor(space.ClassForTraining, quotaBy, func(name string) bool {
		return slices.Contains(names, name)
	})

	other, hasOther := lists.First(names, func(name string) bool {
		return name != chosen && space.MayBeClass(name, quotaBy)
	})
	if hasOther {
		e.warn(fmt.Sprintf("Both %q and %q may be the class. The training data use %[1]q, whereas steering or gates "+
			"may use %[2]q. If that is the class, name it in quota_by or write it to class.txt; otherwise rename it.",
			chosen, other))
	}
	return chosen
}
