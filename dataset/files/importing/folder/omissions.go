package folder

import (
	"fmt"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// Omission counts the files, rows or shapes that are left out for one reason.
type Omission struct {
	// Reason describes them in the plural, such as "shapes without a class".
	Reason  string
	Count   int
	Example string
}

func (o Omission) String() string {
	return fmt.Sprintf("%s (%d), such as %s", o.Reason, o.Count, humanize.Printable(o.Example))
}

// Omissions has an entry for each reason.
type Omissions []Omission

// Add counts some items, and keeps the first as the reason's example.
func (o *Omissions) Add(reason string, items ...string) {
	if entry := lists.Find(*o, func(entry *Omission) bool { return entry.Reason == reason }); entry != nil {
		entry.Count += len(items)
	} else if len(items) > 0 {
		*o = append(*o, Omission{Reason: reason, Count: len(items), Example: items[0]})
	}
}

func (o Omissions) String() string { return strings.Join(lists.Map(o, Omission.String), "; ") }
