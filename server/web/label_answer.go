package web

import (
	"cmp"
	"errors"
	"net/http"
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

// reservationCookieName names the cookie with the example that is reserved for a browser. The API does not know for whom an
// example is reserved, so a visitor who opens the queue again would otherwise be taken for another person.
const reservationCookieName = "hone-reserved"

// reservationCookie lasts as long as a reservation. Its default path limits it to the label pages of one space.
func reservationCookie(id string) *http.Cookie {
	return &http.Cookie{Name: reservationCookieName, Value: id, MaxAge: 5 * 60, HttpOnly: true, SameSite: http.SameSiteLaxMode}
}

// ownReservation returns the ID of the example that was last reserved for the visitor, unless it is except. It may return "".
func (r *request) ownReservation(except string) string {
	cookie, err := r.Cookie(reservationCookieName)
	if err != nil || cookie.Value == except {
		return ""
	}
	return cookie.Value
}

// reserveNext reserves an open example for the visitor, and returns its URL with further parameters. If none is open, or only
// the one that the visitor has skipped, the URL is that of the list.
func (r *request) reserveNext(pairs ...string) (string, error) {
	skipped := r.query("skip")
	wish := api.NewReservation{Skipped: skipped, Wanted: cmp.Or(r.query("then"), r.ownReservation(skipped))}
	next, err := r.API.ReserveExample(r.Context(), r.PathValue("space"), r.PathValue("request"), wish)
	if next.ID == skipped {
		next = api.Reservation{}
	}
	pairs = append(pairs, "list", "", "q", "", "show", next.ID)
	if next.ID == "" {
		pairs = append(pairs, "list", api.LabelsOpen)
	}
	if next.Shared {
		pairs = append(pairs, "shared", "1")
	}
	return r.labelsURLWith(pairs...), err
}
