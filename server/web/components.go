package web

import (
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file has the data of the components, which are named templates that several pages share.

// link is an entry of the navigation bar, or of the components "crumbs", "tabs" and "segments".
type link struct {
	Text, URL string
	// Count is shown next to the text, unless it is 0.
	Count   int
	Current bool
}

// segments returns links that set a query parameter. The caller passes each choice's value of the parameter in its
// field URL, which segments replaces with the real URL.
func (r *request) segments(parameter string, choices ...link) []link {
	for i := range choices {
		c := &choices[i]
		c.Current = r.query(parameter) == c.URL
		c.URL = r.with(parameter, c.URL)
	}
	return choices
}

// badge is a short status, for the component "badge".
type badge struct {
	Text string
	// Tone is good, warn, bad, info, quiet for the usual good state of many rows, or empty for neutral.
	Tone string
}

// form is a button that opens a confirmation dialog, for the component "action".
type form struct {
	// ID is unique on the page.
	ID string
	// Label is the text of both buttons. Title and Text explain the action in the dialog.
	Label, Title, Text string
	// URL is where the form is posted, and Command the equivalent hone command line.
	URL, Command string
	// Tone is primary, danger, or empty.
	Tone string
	// Reason adds a field for the reason; see [request.steer].
	Reason bool
	Hidden map[string]string
	// Fields precede the reason. Key is the keyboard shortcut that opens the dialog.
	Fields []field
	Key    string
}

// field is a text field of a [form]. Its value is added to the command as the flag --Name.
type field struct {
	Name, Label, Value, Example string
	Optional                    bool
}

// pager is the position in a list that the server pages, for the component "pager".
type pager struct {
	First, Last, Total int
	// Previous and Next are URLs, or empty at the ends of the list.
	Previous, Next string
}

// pager returns the pager of a list with total entries, in pages of size.
func (r *request) pager(size, total int) pager {
	offset := min(r.offset(), total)
	p := pager{First: min(offset+1, total), Last: min(offset+size, total), Total: total}
	if offset > size {
		p.Previous = r.with("offset", strconv.Itoa(offset-size))
	} else if offset > 0 {
		p.Previous = r.with() // the first page, which has no offset
	}

	if p.Last < total {
		p.Next = r.with("offset", strconv.Itoa(p.Last))
	}
	return p
}

// column is the header of a sortable column, for the component "sort".
type column struct {
	Text, Class, URL string
	// Order is the value of aria-sort, or empty if the list is sorted by another column.
	Order string
}

// Sort returns the header of a column. initialSort is the value of the parameter sort on the first click, such as
// "name" or "-rate"; the next click reverses it.
func (p *page) Sort(text, initialSort, class string) column {
	c := column{Text: text, Class: class, URL: p.With("sort", initialSort)}
	key := strings.TrimPrefix(initialSort, "-")
	switch p.Query("sort") {
	case key:
		c.Order = "ascending"
		c.URL = p.With("sort", "-"+key)
	case "-" + key:
		c.Order = "descending"
		c.URL = p.With("sort", key)
	}
	return c
}

// filter is a search field, for the component "filter". Kept are the other query parameters.
type filter struct {
	Label, Value string
	Kept         map[string]string
}

// Filter returns the search field for the parameter q.
func (p *page) Filter(label string) filter {
	f := filter{Label: label, Value: p.Query("q"), Kept: map[string]string{}}
	for name := range p.request.URL.Query() {
		if name != "q" && name != "offset" {
			f.Kept[name] = p.Query(name)
		}
	}
	return f
}

// emptyState explains why there is nothing to show and what to do next, for the component "empty".
type emptyState struct{ Title, Text, Command string }

// newEmptyState takes at most one command.
func newEmptyState(title, text string, command ...string) emptyState {
	return emptyState{Title: title, Text: text, Command: strings.Join(command, "")}
}

// command returns a hone command line with its arguments quoted for a shell.
func command(arguments ...string) string {
	return strings.Join(append([]string{"hone"}, lists.Map(arguments, humanize.ShellQuote)...), " ")
}
