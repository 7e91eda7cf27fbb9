package route

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"hone/api"
	"hone/api/spec"
	"hone/internal/fulldisk"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
)

// Problem converts an error to a problem document. The errors in a document are listed individually, each with its
// line and column.
func (c *Server) Problem(ctx context.Context, err error) error {
	mistakes, ok := errors.AsType[spec.Errors](err)
	if !ok {
		p := api.ProblemFrom(err)
		needsSpace := fulldisk.Is(err) && fulldisk.IsNamedIn(err.Error()) // unlike staging that empties itself
		if p.Status == http.StatusInternalServerError || needsSpace {
			c.Logger.ErrorContext(ctx, "a request failed", "error", err)
			if id := RequestID(ctx); id != "" {
				p = api.NewProblem(p.Status, p.Detail+" (request ID "+id+")")
			}
		}
		return p
	}

	p := api.NewProblem(http.StatusUnprocessableEntity, "the document is invalid; nothing was stored")
	for _, m := range mistakes {
		mistake := api.MistakeFrom(m.Refusal)
		mistake.Location = fmt.Sprintf("%d:%d", m.Line, m.Column)
		if m.Refusal.Field != "" {
			mistake.Location += " " + m.Refusal.Field
		}
		p.Errors = append(p.Errors, mistake)
	}
	return p
}

// WriteProblem sends a problem document from a handler that does not respond through huma.
func WriteProblem(w http.ResponseWriter, p *api.Problem) {
	w.Header().Set("Content-Type", api.ProblemType)
	w.WriteHeader(p.Status)
	_ = json.NewEncoder(w).Encode(p) // the client may have disconnected
}

// MissingVersion returns the error for a space or policy, or a version of one, that does not exist.
func MissingVersion(kind, name string, version int) error {
	if version > 0 {
		return loop.NotFound(kind, "there is no version %d of %s %q", version, kind, name)
	}
	return loop.NotFound(kind, "there is no %s %q", kind, name)
}

// MissingCampaign returns the error for a campaign that does not exist.
func MissingCampaign(name string) error {
	return loop.NotFound("campaign", "there is no campaign %q", name)
}

// MissingRound returns the error for a round that has not been decided.
func MissingRound(campaign string, number int) error {
	return loop.NotFound("round", "campaign %q has no round %d", campaign, number)
}

// MissingName returns the error for a document that refers to an unknown space or policy.
func MissingName[T any](kind, name string, known []T, nameOf func(T) string) error {
	names := lists.Map(known, nameOf)
	remedy := fmt.Sprintf("hone %s put FILE stores one", kind)
	if suggestion := spec.Suggest(name, names); suggestion != "" {
		remedy = suggestion + "; " + remedy
	}
	return invalid.Errorf(kind, "there is no %s %q", kind, name).WithRemedy("%s", remedy)
}
