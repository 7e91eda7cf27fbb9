package outcomes

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
)

// A long table is posted in pieces, each under a key of its own that is the same in
// every run. After a failure the error says which rows count.
func TestPostInPieces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rows.ndjson")
	var text strings.Builder
	for i := range 10 {
		fmt.Fprintf(&text, `{"example":"e%d"}`+"\n", i)
	}

	if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}

	type seen struct{ key, body string }
	var limit int64
	push := func(t *testing.T, o api.OutcomesOptions, rows, bytes int64, fails int) ([]seen, api.Posted, error) {
		var got []seen
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			if err != nil {
				t.Error(err)
			}
			if limit > 0 && int64(len(body)) > limit {
				http.Error(w, "<title>413 Request Entity Too Large</title>", http.StatusRequestEntityTooLarge)
				return
			}

			got = append(got, seen{r.Header.Get("Idempotency-Key"), string(body)})
			if len(got) == fails {
				w.Header().Set("Content-Type", api.ProblemType)
				w.WriteHeader(http.StatusUnprocessableEntity)
				json.NewEncoder(w).Encode(api.NewProblem(http.StatusUnprocessableEntity, "nothing of the post was counted: 1 mistake", api.Mistake{Location: "row 2, column correct", Message: "wrong"}))
				return
			}
			json.NewEncoder(w).Encode(api.Posted{Accepted: int64(strings.Count(string(body), "\n")), Sequence: uint64(len(got))})
		}))
		defer server.Close()

		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		o.Space, o.Model, o.ContentType = "s", "m@1", api.NDJSON
		table := OutcomeTable{Name: "evals.csv", NDJSON: f, Rows: 10, Position: func(row int64) string { return fmt.Sprint("line ", row+1) },
			Columns: map[string]string{"correct": "image_ok"}, batchRows: rows, batchBytes: bytes}
		var told []int64
		posted, err := table.Post(t.Context(), api.New(server.URL).PostOutcomes, o,
			func(rows int64) { told = append(told, rows) })
		if err == nil && (len(got) == 1) != (told == nil) || told != nil && (told[0] != 0 || !slices.IsSorted(told) || err == nil && told[len(told)-1] != 10) {
			t.Errorf("%d pieces tell %v", len(got), told)
		}
		return got, posted, err
	}

	for name, c := range map[string]struct {
		options     api.OutcomesOptions
		rows, bytes int64
		keys        []string
	}{
		"one":          {api.OutcomesOptions{Key: "k"}, 10, 1 << 20, []string{"k"}},
		"by rows":      {api.OutcomesOptions{Key: "k"}, 4, 1 << 20, []string{"k", "k/2", "k/3"}},
		"even":         {api.OutcomesOptions{Key: "k"}, 5, 1 << 20, []string{"k", "k/2"}},
		"by bytes":     {api.OutcomesOptions{Key: "k"}, 10, 17*4 + 1, []string{"k", "k/2"}},
		"a row each":   {api.OutcomesOptions{Run: "r"}, 10, 1, []string{"", "", "", "", "", "", "", "", "", ""}},
		"run, not key": {api.OutcomesOptions{Run: "r"}, 6, 1 << 20, []string{"", ""}},
	} {
		got, posted, err := push(t, c.options, c.rows, c.bytes, 0)
		all := ""
		for i, s := range got {
			all += s.body
			if i < len(c.keys) && s.key != c.keys[i] {
				t.Errorf("%s: piece %d has key %q, want %q", name, i+1, s.key, c.keys[i])
			}
		}

		if err != nil || len(got) != len(c.keys) || all != text.String() || posted != (api.Posted{Accepted: 10, Sequence: uint64(len(c.keys))}) {
			t.Errorf("%s: %d pieces, want %d; %+v, %v", name, len(got), len(c.keys), posted, err)
		}
	}

	// Without run and key what is in a piece makes its key, so that none counts twice
	// when the file is pushed again; a file of one piece is a post like any other.
	got, _, err := push(t, api.OutcomesOptions{}, 4, 1<<20, 0)
	again, _, _ := push(t, api.OutcomesOptions{}, 4, 1<<20, 0)
	if err != nil || len(got) != 3 || !strings.HasSuffix(got[0].key, "/1") || got[0].key == got[1].key || !slices.Equal(got, again) {
		t.Errorf("without run and key: %+v, %v", got, err)
	}

	t.Run("through a proxy", func(t *testing.T) {
		limit = 17 * 4 // 413 for more, as nginx does
		defer func() { limit = 0 }()

		got, posted, err := push(t, api.OutcomesOptions{Key: "k"}, 10, 1<<20, 0)
		var pieces []string
		for _, s := range got {
			pieces = append(pieces, fmt.Sprint(s.key, " ", strings.Count(s.body, "\n")))
		}

		if want := []string{"k 2", "k/2 2", "k/3 2", "k/4 2", "k/5 2"}; err != nil || posted.Accepted != 10 || !slices.Equal(pieces, want) {
			t.Errorf("%q, %+v, %v", pieces, posted, err)
		}
		limit = 10
		if got, _, err := push(t, api.OutcomesOptions{}, 10, 1<<20, 0); err == nil || len(got) != 0 || !strings.Contains(err.Error(), "client_max_body_size") {
			t.Errorf("no row is small enough: %v, %v", got, err)
		}
	})

	if got, _, err := push(t, api.OutcomesOptions{}, 10, 1<<20, 0); err != nil || strings.HasSuffix(got[0].key, "/1") {
		t.Errorf("in one piece: %+v, %v", got, err)
	}
	_, posted, err := push(t, api.OutcomesOptions{Key: "k"}, 4, 1<<20, 3)
	if err == nil || posted.Accepted != 8 || !strings.Contains(err.Error(), "rows 1 to 8 of evals.csv were recorded") || !strings.Contains(err.Error(), "line 11 (e9), column image_ok: wrong") {
		t.Errorf("the third fails: %+v, %v", posted, err)
	}
}

// A batch ends with a whole row, even if that row is longer than the reader's buffer and crosses the batch's limit.
func TestBatchesEndWithWholeRows(t *testing.T) {
	long := strings.Repeat("x", 100)
	for _, text := range []string{"a\n" + long + "\n", "a\n" + long} {
		table := &OutcomeTable{batchBytes: 20}
		size, rows, err := table.nextBatch(bufio.NewReaderSize(strings.NewReader(text), 16), 10)
		if err != nil || size != int64(len(text)) || rows != 2 {
			t.Errorf("got %d bytes in %d rows (%v), want %d bytes in 2 rows", size, rows, err, len(text))
		}
	}
}

// C22: an example's objects may span batches, and a job's rows replace those of earlier jobs.
func TestAPushNeverReplacesObjectsThatItsDuplicateBatchesHave(t *testing.T) {
	isStored := map[string]bool{}
	// push returns the job of each batch that is stored.
	push := func(objects ...string) (jobs []string) {
		path := filepath.Join(t.TempDir(), "rows.ndjson")
		var text strings.Builder
		for _, object := range objects {
			fmt.Fprintf(&text, `{"example":"e","object":%q}`+"\n", object)
		}
		if err := os.WriteFile(path, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		send := func(_ context.Context, o api.OutcomesOptions, _ io.Reader) (api.Posted, error) {
			if isStored[o.Key] {
				return api.Posted{DuplicateOf: 1}, nil
			}
			isStored[o.Key] = true
			jobs = append(jobs, o.Job)
			return api.Posted{Accepted: 1}, nil
		}
		table := OutcomeTable{NDJSON: f, Rows: int64(len(objects)), Columns: map[string]string{"object": "box"}, batchRows: 1}
		if _, err := table.Post(t.Context(), send, api.OutcomesOptions{Run: "r"}, func(int64) {}); err != nil {
			t.Fatal(err)
		}
		return jobs
	}

	first := push("a", "b")
	if len(first) != 2 || first[0] == "" || first[0] != first[1] {
		t.Fatalf("the first push has the jobs %q", first)
	}
	if resumed := push("a", "b", "c"); !slices.Equal(resumed, []string{""}) {
		t.Errorf("a push that continues it has the jobs %q", resumed)
	}
	if changed := push("x", "b", "c"); len(changed) != 3 || changed[2] == first[0] || changed[2] == "" {
		t.Errorf("a push with another first batch has the jobs %q", changed)
	}
}
