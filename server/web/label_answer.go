package web

import (
	"cmp"
	"errors"
	"strconv"

	"hone/api"
	"hone/loop"
)

// recordLabel handles the form of a label. Its field seen is the number of labels that the page has shown, so the
// answer replaces no other.
func recordLabel(r *request) (result, error) {
	label := api.Label{
		Example: r.PostFormValue("example"),
		Class:   r.PostFormValue("class"),
		None:    r.PostFormValue("none") != "",
	}
	id := api.ExampleID(label.Example)
	seen, _ := strconv.Atoi(r.PostFormValue("seen"))
	_, err := r.API.RecordLabels(r.Context(), r.PathValue("space"), api.Labels{
		Labels:   []api.Label{label},
		Author:   r.steer().Author,
		Overrule: true,
		Restore:  true,
		Seen:     map[string]int{label.Example: seen},
	})

	if errors.Is(err, loop.ErrConflict) {
		item, _ := r.findExample(id) // otherwise the conflict itself is reported
		if item != nil && item.LabelCount() != seen {
			refused := cmp.Or(label.Class, noneAnswer)
			return result{Next: r.with("show", id, "refused", refused, "last", "", "shared", ""), Leave: true}, nil
		}
	}
	if err != nil {
		return result{}, err
	}

	if list := r.query("list"); list != "" && list != api.LabelsOpen {
		return result{Next: r.labelsURLWith("show", r.query("then"), "last", id), Leave: true}, nil
	}
	next, err := r.reserveNext("last", id)
	if err != nil { // the label is recorded, and the page tries again
		next = r.labelsURLWith("list", "", "q", "", "last", id)
	}
	return result{Next: next, Leave: true}, nil
}

// reserveNext reserves an open example for the visitor, and returns its URL with further parameters. If none is open,
// the URL is that of the empty list.
func (r *request) reserveNext(pairs ...string) (string, error) {
	wish := api.NewReservation{Skipped: r.query("skip"), Wanted: r.query("then")}
	next, err := r.API.ReserveExample(r.Context(), r.PathValue("space"), r.PathValue("request"), wish)
	pairs = append(pairs, "list", "", "q", "", "show", next.ID)
	if next.ID == "" {
		pairs = append(pairs, "list", api.LabelsOpen)
	}
	if next.Shared {
		pairs = append(pairs, "shared", "1")
	}
	return r.labelsURLWith(pairs...), err
}
