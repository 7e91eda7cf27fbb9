package api_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"time"

	"hone/api"
	"hone/loop"
)

// Connect to a server. For a cluster, pass the URLs of its nodes separated by commas: the client finds the leader
// and fails over by itself.
func ExampleNew() {
	server := newExampleServer() // stands in for `hone serve`
	defer server.Close()
	ctx := context.Background()

	client := api.New(server.URL)
	client.Patience = time.Minute // retry for up to a minute while no server is available

	status, err := client.Status(ctx)
	if err != nil {
		log.Print(err)
		return
	}
	fmt.Println(status.Node, "is the", status.Role)

	// Server errors are a *api.Problem, and match the sentinel errors of package loop.
	if _, err := client.Campaign(ctx, "typo"); errors.Is(err, loop.ErrNotFound) {
		fmt.Println(err)
	}
	// Output:
	// n1 is the leader
	// there is no campaign "typo"
}

// Post a model version's evaluation results, then seal the version so that campaigns learn from it.
func ExampleClient_PostOutcomes() {
	server := newExampleServer() // stands in for `hone serve`
	defer server.Close()
	ctx, client := context.Background(), api.New(server.URL)

	var body bytes.Buffer
	rows := json.NewEncoder(&body)
	for _, row := range []api.OutcomeRow{
		{Example: "img-001", Scenario: map[string]any{"light": "low"}, Correct: new(false)},
		{Example: "img-002", Scenario: map[string]any{"light": "high"}, Correct: new(true)},
	} {
		if err := rows.Encode(row); err != nil {
			log.Print(err)
			return
		}
	}

	// The key makes the post idempotent, even if the training job restarts and sends it again.
	options := api.OutcomesOptions{Space: "parts", Model: "detector@7", Key: "job-7-batch-1"}
	posted, err := client.PostOutcomes(ctx, options, &body)
	if err != nil {
		log.Print(err)
		return
	}
	model, err := client.SealModel(ctx, "detector", "7", 2)
	if err != nil {
		log.Print(err)
		return
	}
	fmt.Println("accepted:", posted.Accepted, "sealed:", model.Sealed)
	// Output: accepted: 2 sealed: true
}

// Query the failure rate by level. To read your own writes, pass the Sequence that PostOutcomes returned instead of 0.
func ExampleClient_SQL() {
	server := newExampleServer() // stands in for `hone serve`
	defer server.Close()
	ctx, client := context.Background(), api.New(server.URL)

	table, err := client.SQL(ctx, `
		SELECT light, avg((NOT correct)::INTEGER) AS failure_rate
		FROM parts.outcomes
		GROUP BY light
		ORDER BY failure_rate DESC`, 0)
	if err != nil {
		log.Print(err)
		return
	}
	fmt.Println(table.Columns)
	for _, row := range table.Rows {
		fmt.Println(row) // numbers are json.Number
	}
	// Output:
	// [light failure_rate]
	// [low 0.25]
	// [high 0.02]
}

// Read the latest version of a dataset: list its samples from the manifest, then download them. The client verifies
// every digest and resumes interrupted downloads.
func ExampleClient_DatasetSamples() {
	server := newExampleServer() // stands in for `hone serve`
	defer server.Close()
	ctx, client := context.Background(), api.New(server.URL)

	dataset, err := client.Dataset(ctx, "parts", 0) // 0 is the latest version
	if err != nil {
		log.Print(err)
		return
	}
	var digests []loop.Digest
	for row, err := range client.Manifest(ctx, dataset.Name, dataset.Version) {
		if err != nil {
			log.Print(err)
			return
		}
		digests = append(digests, row.Digest)
	}

	version := fmt.Sprintf("%s@%d", dataset.Name, dataset.Version)
	for sample, err := range client.DatasetSamples(ctx, version, 0, digests) {
		if err != nil {
			log.Print(err)
			return
		}
		fmt.Printf("%s %s %s\n", version, sample.Key, sample.Member("label.json"))
	}
	// Output:
	// parts@3 r1-t0-i0-a0 {"class":"bolt"}
	// parts@3 r1-t0-i1-a0 {"class":"nut"}
}

// newExampleServer starts a stub that has canned responses for the requests of the examples.
func newExampleServer() *httptest.Server {
	var samples []byte
	manifest := []any{struct{}{}} // the header line
	for i, label := range []string{`{"class":"bolt"}`, `{"class":"nut"}`} {
		tar, digest, err := loop.AppendSample(samples, fmt.Sprintf("r1-t0-i%d-a0", i), []loop.Member{{Ext: "label.json", Bytes: []byte(label)}})
		if err != nil {
			panic(err)
		}
		samples, manifest = tar, append(manifest, api.ManifestRow{Round: 1, Index: uint64(i), Digest: digest})
	}

	mux := http.NewServeMux()
	respond := func(pattern string, status int, lines ...any) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", api.JSON)
			w.WriteHeader(status)
			for _, line := range lines {
				_ = json.NewEncoder(w).Encode(line)
			}
		})
	}
	respond("GET /v1/status", http.StatusOK, api.Status{Node: "n1", Role: "leader"})
	respond("GET /v1/campaigns/typo", http.StatusNotFound, api.NewProblem(http.StatusNotFound, `there is no campaign "typo"`))
	respond("POST /v1/outcomes", http.StatusOK, api.Posted{Accepted: 2, Sequence: 41})
	respond("POST /v1/models/detector/7/seal", http.StatusOK, api.Model{ModelLine: "detector", Version: "7", Rows: 2, Sealed: true})
	respond("POST /v1/sql", http.StatusOK, api.Table{Columns: []string{"light", "failure_rate"}, Rows: [][]any{{"low", 0.25}, {"high", 0.02}}})
	respond("GET /v1/datasets/parts", http.StatusOK, api.DatasetList{Datasets: []api.Dataset{{Name: "parts", Version: 3, Samples: 2}}})
	respond("GET /v1/datasets/parts/3/manifest", http.StatusOK, manifest...)
	mux.HandleFunc("POST /v1/samples", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(samples)
	})
	return httptest.NewServer(mux)
}
