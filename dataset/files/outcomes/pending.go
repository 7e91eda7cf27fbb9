package outcomes

import (
	"slices"
	"strings"
)

// pendingLabels are what people and tools write in place of a label that is still to come.
var pendingLabels = strings.Fields("pending todo tbd tbc unlabelled unlabeled unreviewed")

// IsPendingLabel reports whether a label is a word for "no label yet". It may still be a class of some tasks.
func IsPendingLabel(label string) bool {
	label = strings.TrimSpace(label)
	return slices.ContainsFunc(pendingLabels, func(word string) bool { return strings.EqualFold(word, label) })
}
