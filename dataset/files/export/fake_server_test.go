package export

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"hone/api"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// fakeServer is a fake server for one dataset version that can truncate its responses.
type fakeServer struct {
	*httptest.Server
	rows     []api.Row
	header   api.RowsHeader
	manifest []byte
	samples  map[loop.Digest][]byte

	mu sync.Mutex
	// left is how many samples are sent until the connection breaks; then nothing
	// more is served. Below 0 there is no limit.
	left int
	// sent counts the samples that were asked for.
	sent int
	// spoil corrupts a sample's bytes in transit.
	spoil loop.Digest
	// firstRequest is that of exports. By default one request has all samples, so that left ends at a known one.
	firstRequest int64
}

// sharded are the layouts whose shards hold the samples, whatever is in them.
var sharded = []string{"webdataset", "parquet"}

// newDir is a directory to be made, always of one name: what describes an export has it.
func newDir(t *testing.T) string {
	t.Helper()
	return filepath.Join(t.TempDir(), "out")
}

// newFakeServer serves n samples. From the later-th on they have a mask, too.
func newFakeServer(t *testing.T, n, later, size int) *fakeServer {
	t.Helper()
	s := &fakeServer{left: -1, samples: map[loop.Digest][]byte{}, header: api.RowsHeader{Hone: api.RowsFormat, Dataset: "loop@2", Samples: int64(n), Campaign: "loop",
		Space: "lab@1", Factors: []api.RowFactor{{Name: "light", Kind: space.Categorical}, {Name: "distance", Kind: space.Numeric}, {Name: "colour", Kind: space.Ordinal}}, Labels: []string{"visible"}}}
	for i := range n {
		members := []loop.Member{{Ext: "image.png", Bytes: bytes.Repeat([]byte{byte(i), byte(i >> 8), 'x'}, size)}, {Ext: "label.json", Bytes: fmt.Appendf(nil, `{"class":%d}`, i%3)}}
		if i >= later {
			members = append(members, loop.Member{Ext: "mask.png", Bytes: []byte{1, 2, byte(i)}})
		}

		name := loop.Name{Round: 1, Component: i / 50, Index: uint64(i % 50)}
		row := api.Row{Key: name.Key(), Seed: 1<<63 + uint64(i), Described: api.Described{
			Scenario: map[string]any{"light": []string{"low", "day"}[i%2], "distance": 1.5 + float64(i)}, Levels: map[string]string{"distance": "[0,5)"}, Labels: map[string]string{"visible": "no"}}}
		if i%2 == 0 {
			row.Scenario["colour"] = "red"
		}
		if i%5 == 0 {
			delete(row.Scenario, "distance")
			row.Levels = nil
		}

		row.ManifestRow = api.ManifestRow{Round: 1, Component: name.Component, Index: name.Index, Weight: 1 / (1 + float64(i)), Split: "train"}
		s.replace(t, &row, members)
		s.rows = append(s.rows, row)
	}

	s.list()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/datasets/loop/2/manifest", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(s.manifest) })
	mux.HandleFunc("GET /v1/datasets/loop/2/rows", s.serveRows)
	mux.HandleFunc("GET /v1/datasets/loop/2", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(s.dataset()) })
	mux.HandleFunc("GET /v1/campaigns/loop", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.Campaign{Name: "loop", Policy: "plain@1", Generator: "g", Seed: 7, Document: "name: loop\n"})
	})
	for _, part := range []string{"assets", "provenance"} {
		mux.HandleFunc("GET /v1/datasets/loop/2/"+part, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("{}")) })
	}
	mux.HandleFunc("POST /v1/samples", s.serveSamples)
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

// replace gives a row's sample these members.
func (s *fakeServer) replace(t *testing.T, row *api.Row, members []loop.Member) {
	t.Helper()
	entries, digest, err := sample.AppendSample(nil, row.Key, members)
	if err != nil {
		t.Fatal(err)
	}
	row.Digest, s.samples[digest] = digest, entries
}

// list writes the manifest.
func (s *fakeServer) list() {
	var manifest bytes.Buffer
	fmt.Fprintf(&manifest, "{\"hone\":\"manifest/1\",\"name\":\"loop\",\"rows\":%d}\n", len(s.rows))
	for i := range s.rows {
		_ = json.NewEncoder(&manifest).Encode(s.rows[i].ManifestRow)
	}
	s.manifest = manifest.Bytes()
	s.header.Manifest = sha256.Sum256(s.manifest)
}

func (s *fakeServer) dataset() api.Dataset {
	return api.Dataset{Name: "loop", Version: 2, Samples: int64(len(s.rows)), Manifest: s.header.Manifest, Campaign: "loop", Policy: "plain@1", Split: "train"}
}

func (s *fakeServer) serveRows(w http.ResponseWriter, r *http.Request) {
	from, _ := strconv.Atoi(r.URL.Query().Get("from"))
	_ = json.NewEncoder(w).Encode(s.header)
	for _, row := range s.rows[from:] {
		_ = json.NewEncoder(w).Encode(row)
	}
}

func (s *fakeServer) serveSamples(w http.ResponseWriter, r *http.Request) {
	var wanted api.Wanted
	_ = json.NewDecoder(r.Body).Decode(&wanted)
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, row := range wanted.Rows {
		wanted.Digests = append(wanted.Digests, s.rows[row].Digest)
	}
	for _, d := range wanted.Digests {
		if s.left == 0 {
			panic(http.ErrAbortHandler)
		}

		s.left--
		s.sent++
		entries := s.samples[d]
		if d == s.spoil {
			entries = slices.Clone(entries)
			entries[512] ^= 1
		}
		_, _ = w.Write(entries)
	}
	_, _ = w.Write(make([]byte, 1024))
}

// limit lets n more samples through and forgets how many were sent.
func (s *fakeServer) limit(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left, s.sent = n, 0
}

func (s *fakeServer) export(t *testing.T, o Options) (*Description, error) {
	t.Helper()
	client := api.New(s.URL)
	client.Patience, client.Pause = 5*time.Millisecond, time.Millisecond
	e, err := Open(t.Context(), client, s.dataset(), o)
	if err != nil {
		return nil, err
	}
	defer e.Close()
	e.firstRequest = cmp.Or(s.firstRequest, api.MaxWanted)
	return e.Run(t.Context(), Progress{Exported: func(int64) {}, Note: t.Logf})
}

func exported(t *testing.T, client *api.Client, d api.Dataset, o Options) (*Description, error) {
	t.Helper()
	e, err := Open(t.Context(), client, d, o)
	if err != nil {
		return nil, err
	}
	defer e.Close()
	return e.Run(t.Context(), Progress{Exported: func(int64) {}, Note: t.Logf})
}
