package api

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/url"
	"strconv"
)

// ExampleID identifies an example of a label request in a URL, because its name may be personal and URLs are logged.
func ExampleID(name string) string {
	digest := sha256.Sum256([]byte(name))
	return hex.EncodeToString(digest[:8])
}

// The lists of a label request's examples.
const (
	LabelsOpen     = "open"
	LabelsAnswered = "answered"
	LabelsWrong    = "wrong"
)

// LabelFilter selects a page of a label request's examples. Without List, the other fields are ignored.
type LabelFilter struct {
	List   string `query:"list" enum:"open,answered,wrong" doc:"Return one page of a list. answered has the latest first answer first, and wrong the examples whose prediction disagrees with their answer. For a queue, both include the expired requests"`
	Search string `query:"q" maxLength:"200" doc:"With list: only the examples whose name contains each of these words, in any case"`
	Class  string `query:"class" maxLength:"1024" doc:"With list: only those whose answer is this class, or has a box of it"`
	None   bool   `query:"none" doc:"With list: only those whose answer is: none of these"`
	Model  string `query:"model" maxLength:"256" doc:"With the list wrong: only those that this model has predicted"`
	ID     string `query:"id" maxLength:"64" doc:"With list: an example to find, as the first 16 hexadecimal digits of its name's SHA-256. If the list has it, the page begins with the example before it"`
	Offset int    `query:"offset" minimum:"0" maximum:"1000000000" doc:"With list: the number of examples to skip"`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"With list: the maximum number of examples"`
}

// LabelPage describes the examples that a [LabelFilter] has selected.
type LabelPage struct {
	Answered int           `json:"answered" doc:"The examples with a label"`
	Compared int           `json:"compared" doc:"Those of them that have a prediction; with model, one of that model"`
	Wrong    int           `json:"wrong" doc:"Those of the compared ones with another class, or with a missed or false box"`
	Matching int           `json:"matching" doc:"The examples on all pages of the filtered list"`
	Offset   int           `json:"offset" doc:"The number of them before this page"`
	Found    *LabelledItem `json:"found,omitempty" doc:"The example with the given id, whether or not the list has it"`
}

// NewReservation asks for an open example to label. Its fields are the results of [ExampleID].
type NewReservation struct {
	Skipped string `json:"skipped,omitempty" maxLength:"64" doc:"The id of an example that the caller gives back. It is offered again after the others"`
	Wanted  string `json:"wanted,omitempty" maxLength:"64" doc:"The id of the example to reserve if it is open, even if it is reserved already"`
}

// Reservation is an example that the server offers to no other caller for five minutes, while there are others.
type Reservation struct {
	ID     string `json:"id,omitempty" doc:"The example's id. Omitted if no example is open"`
	Shared bool   `json:"shared,omitempty" doc:"All open examples were reserved, so another caller may be labelling this one"`
}

// ListLabels returns a request or a queue with one page of its examples.
func (c *Client) ListLabels(ctx context.Context, space, request string, f LabelFilter) (LabelRequest, error) {
	query := withOptional(url.Values{"none": {strconv.FormatBool(f.None)}}, "list", f.List, "q", f.Search,
		"class", f.Class, "model", f.Model, "id", f.ID, "offset", f.Offset, "limit", f.Limit)
	return get[LabelRequest](ctx, c, v1Path("spaces", space, "label-requests", request, "examples"), query)
}

// ReserveExample reserves the next open example of a request or a queue.
func (c *Client) ReserveExample(ctx context.Context, space, request string, r NewReservation) (Reservation, error) {
	return postJSON[Reservation](ctx, c, v1Path("spaces", space, "label-requests", request, "reservations"), r)
}
