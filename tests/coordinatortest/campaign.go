package coordinatortest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/loop"
)

// Documents of a campaign named c, without the fields that [World.Campaign] adds.
const (
	OneRound    = "name: c\nseed: 7\nsamples: 100\nlearn_from: [{model_line: net}]\n"
	ThreeRounds = "name: c\nseed: 7\nsamples: 90\nrounds: 3\nevaluation: {target: 20}\nlearn_from: [{model_line: net, task: detect, eval_set: c.eval}]\n"
	FourRounds  = "name: c\nseed: 7\nsamples: 400\nrounds: 4\nlearn_from: [{model_line: net}]\n"
)

// Show returns a campaign from the API.
func (w *World) Show(name string) api.Campaign {
	w.T.Helper()
	response := w.Request("GET", "/v1/campaigns/"+name, "")
	c := api.Campaign{}
	if err := json.Unmarshal(response.Body.Bytes(), &c); err != nil || response.Code != http.StatusOK {
		w.T.Errorf("%s is answered with %d %s", name, response.Code, response.Body)
	}
	return c
}

// Ends asserts a campaign's final state and counts, and that its quota is exact.
func (w *World) Ends(name, state string, counts api.Counts) {
	w.T.Helper()
	w.Check(Exact)
	c := w.Show(name)
	if c.State != state || c.Counts != counts || c.Waiting != "" {
		w.T.Errorf("%s is %s with %+v, waiting for %q; want %s with %+v",
			name, c.State, c.Counts, c.Waiting, state, counts)
	}
}

// FailWrites makes the lake's writes of one kind of object fail with err; nil restores them.
func (w *World) FailWrites(kind string, err error) {
	w.Lake.Mu.Lock()
	defer w.Lake.Mu.Unlock()
	w.Lake.fail = func(written string) error {
		if written == kind {
			return err
		}
		return nil
	}
}

// Takes stages and delivers a unit, and reports that generating it took millis milliseconds.
func (w *World) Takes(session, worker string, u loop.Unit, millis int64) {
	w.T.Helper()
	w.Stage(worker, u)
	d := Made(worker, u)
	d.Millis = millis
	d.Meter = w.Meter(worker, u, millis, nil)
	err := patiently(func() error {
		_, err := Deliver(w.Coord, session, d)
		return err
	})
	if err != nil {
		w.T.Fatal(err)
	}
	w.Settle()
}

// Post appends rows of a model version's outcomes, as ingest does. key is the post's idempotency key.
func (w *World) Post(line, version, key string, rows int) {
	w.T.Helper()
	object, err := w.Lake.Put("parts", w.Coord.Epoch(), int64(rows), fmt.Append(nil, line, version, key, rows))
	if err != nil {
		w.T.Fatal(err)
	}

	posts := []loop.PostRows{{
		Post: loop.Post{
			Space:     "lab",
			ModelLine: line,
			Version:   version,
			Key:       key,
			Body:      sha256.Sum256([]byte(key)),
		},
		Rows: make([]loop.Outcome, rows),
	}}

	err = patiently(func() error {
		receipts, err := w.Coord.Append(w.T.Context(), posts, object)
		if err != nil {
			return err
		}

		receipt := receipts[0]
		isCounted := receipt.Accepted == int64(rows) || receipt.DuplicateOf != 0
		if receipt.Err != nil || !isCounted {
			return fmt.Errorf("%+v", receipts)
		}
		return nil
	})
	if err != nil {
		w.T.Fatalf("append: %v", err)
	}
	w.Settle()
}

// Train acts as the trainer: it posts five outcomes for a version of the model line net, and seals the version.
func (w *World) Train(version string) {
	w.T.Helper()
	w.Post("net", version, "of "+version, 5)
	w.Must("POST", "/v1/models/net/"+version+"/seal", `{"rows":5}`)
}

// Asked sends a request that must succeed, and decodes the response.
func Asked[T any](w *World, method, path, body string) (out T) {
	w.T.Helper()
	if err := json.Unmarshal([]byte(w.Must(method, path, body)), &out); err != nil {
		w.T.Fatal(err)
	}
	return out
}

// Refused sends a request that must fail with the given status and text.
func (w *World) Refused(status int, want, method, path, body string) {
	w.T.Helper()
	response := w.Request(method, path, body)
	if response.Code != status || !strings.Contains(response.Body.String(), want) {
		w.T.Errorf("%s %s %s: %d %s, want %d with %q", method, path, body, response.Code, response.Body, status, want)
	}
}

// Revoke withdraws one committed sample. The command locates the row by the change that added its part and by its
// position there, so Revoke searches the parts for it.
func (w *World) Revoke(row loop.SampleRow) {
	w.T.Helper()
	for _, c := range w.View.Changes() {
		part := PartOf(&c)
		if part == nil || part.Kind != loop.SampleParts {
			continue
		}

		for i, r := range w.Lake.Samples[part.Object.Key] {
			if r.Campaign == row.Campaign && r.Name == row.Name {
				sample := state.RevokedSample{
					Campaign:  row.Campaign,
					Name:      row.Name,
					Reference: c.Sequence,
					Row:       uint32(i),
				}
				w.Propose(state.Command{Revoke: &state.Revoke{Samples: []state.RevokedSample{sample}}})
				return
			}
		}
	}
	w.T.Fatalf("there is no row of %s", row.Name.Key())
}

// Steer pauses, resumes, closes or extends campaign c.
func (w *World) Steer(verb, body string) api.Campaign {
	w.T.Helper()
	var c api.Campaign
	if err := json.Unmarshal([]byte(w.Must("POST", "/v1/campaigns/c/"+verb, body)), &c); err != nil {
		w.T.Fatal(err)
	}
	return c
}

// Proposals returns all proposals of campaign c, oldest first.
func (w *World) Proposals() (all []api.Proposal) {
	w.T.Helper()
	var list api.ProposalList
	if err := json.Unmarshal([]byte(w.Must("GET", "/v1/campaigns/c/proposals", "")), &list); err != nil {
		w.T.Fatal(err)
	}
	return list.Proposals
}

// Proposal returns the latest proposal.
func (w *World) Proposal() api.Proposal {
	w.T.Helper()
	all := w.Proposals()
	if len(all) == 0 {
		w.T.Fatalf("nothing is proposed; waiting for %q", w.Show("c").Waiting)
	}
	return all[len(all)-1]
}

// Ruling returns the request body that approves or rejects a proposal. more holds further JSON fields, with a leading
// comma.
func Ruling(p api.Proposal, author, more string) string {
	return fmt.Sprintf(`{"digest":%q,"author":%q,"reason":"because"%s}`, p.Digest, author, more)
}

// Rule approves or rejects a proposal and returns the HTTP status.
func (w *World) Rule(verb string, p api.Proposal, author, more string) int {
	w.T.Helper()
	path := fmt.Sprintf("/v1/campaigns/c/rounds/%d/%s", p.Round, verb)
	response := w.Request("POST", path, Ruling(p, author, more))
	for try := 0; response.Code == http.StatusServiceUnavailable && try < 50; try++ {
		response = w.Request("POST", path, Ruling(p, author, more))
	}
	w.Settle()
	return response.Code
}
