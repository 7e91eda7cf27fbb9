package gpuworker

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hone/gpuworker/wire"
	"hone/loop"
	"hone/tests/long"
)

// targets is an Uploads that counts its requests.
type targets struct {
	issue func(worker string, u loop.Unit) (loop.UploadTarget, error)
	asked atomic.Int32
}

func (s *targets) UploadTarget(_ context.Context, worker string, u loop.Unit, _ int64) (loop.UploadTarget, error) {
	s.asked.Add(1)
	return s.issue(worker, u)
}

func (*targets) Brings(string) {}

// presigning issues URLs of a store that handles each PUT with handle.
func presigning(t *testing.T, handle http.HandlerFunc) *targets {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /{worker}/{unit}", handle)
	store := httptest.NewServer(mux)
	t.Cleanup(store.Close)
	return &targets{issue: func(worker string, u loop.Unit) (loop.UploadTarget, error) {
		return loop.UploadTarget{URL: store.URL + "/" + worker + "/" + u.ID() + "?X-Amz-Signature=secret"}, nil
	}}
}

// storing is a store from which the desk reads.
func storing(t *testing.T, d *desk) *targets {
	return presigning(t, func(_ http.ResponseWriter, r *http.Request) {
		b, err := io.ReadAll(r.Body)
		if err != nil || int64(len(b)) != r.ContentLength || r.Header.Get("Authorization") != "" {
			t.Errorf("the store got %d of %d bytes with %v, %v", len(b), r.ContentLength, r.Header, err)
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		d.staged[r.PathValue("worker")+"/"+r.PathValue("unit")] = b
	})
}

// sharing creates drafts in the directory lake, from which the desk reads, and tells workers the path named.
func sharing(d *desk, lake, named string) *targets {
	d.verdict = func(_ int, v loop.Delivery) (loop.Standing, error, bool) {
		if b, err := os.ReadFile(filepath.Join(lake, "staging", v.Worker, v.Unit.ID(), loop.Bundle)); err == nil && v.Direct {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.staged[v.Worker+"/"+v.Unit.ID()] = b
		}
		return loop.Standing{}, nil, false
	}

	return &targets{issue: func(worker string, u loop.Unit) (loop.UploadTarget, error) {
		area, draft := filepath.Join(lake, "staging", worker, u.ID()), loop.UploadDraftPrefix+rand.Text()
		return loop.UploadTarget{Dir: named, Draft: draft}, errors.Join(os.MkdirAll(area, 0o755), os.WriteFile(filepath.Join(area, draft), nil, 0o644))
	}}
}

// Bundles bypass the leader where they can. Where they cannot, every unit is still made once and committed, and the
// worker tries the broken path once.
func TestDirectUploadsC19(t *testing.T) {
	all := units(6, 5)
	for _, c := range []struct {
		name    string
		uploads func(t *testing.T, d *desk, o *AgentOptions) *targets
		// logs is empty if direct uploads work.
		logs string
	}{
		{"a bucket", func(t *testing.T, d *desk, _ *AgentOptions) *targets { return storing(t, d) }, ""},
		{"a shared directory", func(t *testing.T, d *desk, _ *AgentOptions) *targets {
			lake := t.TempDir()
			return sharing(d, lake, lake)
		}, ""},
		{"a directory mounted at another path", func(t *testing.T, d *desk, o *AgentOptions) *targets {
			o.Lake = t.TempDir()
			return sharing(d, o.Lake, filepath.Join(t.TempDir(), "absent"))
		}, ""},
		{"a directory that is not mounted", func(t *testing.T, d *desk, _ *AgentOptions) *targets {
			return sharing(d, t.TempDir(), filepath.Join(t.TempDir(), "absent"))
		}, "not mounted here"},
		{"a copy of the lake at the same path", func(t *testing.T, d *desk, _ *AgentOptions) *targets {
			other := t.TempDir()
			area := filepath.Join(other, "staging", "w1", all[0].ID())
			if err := os.MkdirAll(area, 0o755); err != nil {
				t.Fatal(err)
			}

			t.Cleanup(func() {
				if files, err := os.ReadDir(area); err != nil || len(files) > 0 {
					t.Errorf("the copy has %v, %v", files, err)
				}
			})
			return sharing(d, t.TempDir(), other)
		}, "not mounted here"},
		{"a full store", func(t *testing.T, _ *desk, _ *AgentOptions) *targets {
			return presigning(t, func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				http.Error(w, "<Error><Code>QuotaExceeded</Code><Resource>"+r.URL.String()+"</Resource></Error>", http.StatusInsufficientStorage)
			})
		}, "QuotaExceeded"},
		{"a store that loses uploads", func(t *testing.T, _ *desk, _ *AgentOptions) *targets {
			return presigning(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
		}, "could not read an uploaded bundle"},
		{"a broken connection", func(t *testing.T, _ *desk, _ *AgentOptions) *targets {
			return presigning(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		}, "PUT to 127.0.0.1"},
		{"a leader that cannot sign", func(*testing.T, *desk, *AgentOptions) *targets {
			return &targets{issue: func(string, loop.Unit) (loop.UploadTarget, error) {
				return loop.UploadTarget{}, errors.New("no credentials")
			}}
		}, "no credentials"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			d := newDesk(all[0])
			var log bytes.Buffer
			var options AgentOptions
			var made atomic.Int32
			uploads := c.uploads(t, d, &options)
			s := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.Uploads = uploads })
			w := work(t, s.url(), func(o *AgentOptions) {
				o.Lake, o.Token, o.Logger = options.Lake, "token", slog.New(slog.NewTextHandler(&log, nil))
				o.Generators = []Generator{echo{after: func() { made.Add(1) }}}
			})
			d.wait(t, "the first unit", func() bool { return len(d.committed) == 5 })
			d.mu.Lock()
			d.pending = append(d.pending, all[1:]...)
			d.changed()
			d.mu.Unlock()

			d.wait(t, "all units", func() bool { return len(d.committed) == 30 })
			if err := w.stop(); err != nil {
				t.Fatal(err)
			}

			wantAsked, wantPuts := len(all), 0
			if c.logs != "" {
				wantAsked, wantPuts = 1, len(all)
			}
			if asked := int(uploads.asked.Load()); asked != wantAsked || d.puts != wantPuts || int(made.Load()) != len(all) || len(d.failed) > 0 {
				t.Errorf("%d direct uploads and %d through the leader, want %d and %d; %d units made; failed: %v", asked, d.puts, wantAsked, wantPuts, made.Load(), d.failed)
			}
			if !strings.Contains(log.String(), c.logs) || strings.Contains(log.String(), "secret") {
				t.Errorf("the log lacks %q, or has the signature:\n%s", c.logs, &log)
			}
		})
	}
}

// A transient error of the store is retried with the whole bundle, a bounded number of times; other errors are not.
func TestTransientUploadErrorsAreRetried(t *testing.T) {
	long.Medium(t)
	const disconnect = 0
	for name, c := range map[string]struct {
		status, failures int
		code             string
		requests         int
		stored           bool
	}{
		"an internal error":   {http.StatusInternalServerError, 1, "InternalError", 2, true},
		"throttling":          {http.StatusServiceUnavailable, 2, "SlowDown", 3, true},
		"a concurrent sweep":  {http.StatusConflict, 1, "ExistingObjectIsDirectory", 2, true},
		"an idle connection":  {http.StatusBadRequest, 1, "RequestTimeout", 2, true},
		"a closed connection": {disconnect, 1, "", 2, true},
		"an outage":           {http.StatusBadGateway, 9, "", putAttempts, false},
		"a denied request":    {http.StatusForbidden, 9, "AccessDenied", 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const bundle = "the bytes of a bundle"
			var requests atomic.Int32
			u := units(1, 5)[0]
			target, _ := presigning(t, func(w http.ResponseWriter, r *http.Request) {
				if got, err := io.ReadAll(r.Body); string(got) != bundle {
					t.Errorf("the store got %q, %v", got, err)
				}
				if int(requests.Add(1)) > c.failures {
					return
				}
				if c.status == disconnect {
					panic(http.ErrAbortHandler)
				}
				http.Error(w, "<Error><Code>"+c.code+"</Code></Error>", c.status)
			}).issue("w1", u)

			a := &Agent{o: AgentOptions{Transport: &http.Transport{DisableKeepAlives: true}}}
			err := a.transfer(t.Context(), &wire.Target{URL: target.URL}, u, strings.NewReader(bundle), int64(len(bundle)))
			if (err == nil) != c.stored || int(requests.Load()) != c.requests {
				t.Errorf("%d requests, want %d: %v", requests.Load(), c.requests, err)
			}
		})
	}
}

// A direct upload survives a failover, unless the next leader does not offer direct uploads.
func TestDirectUploadAfterFailover(t *testing.T) {
	for _, offered := range []bool{true, false} {
		d := newDesk(units(1, 5)...)
		d.verdict = func(int, loop.Delivery) (loop.Standing, error, bool) {
			return loop.Standing{}, loop.ErrUnavailable, true
		}
		uploads := storing(t, d)
		first := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.Uploads = uploads })
		w := work(t, first.url(), nil)
		d.wait(t, "a delivery", func() bool { return d.deliver > 0 })
		first.stop()
		d.mu.Lock()
		d.verdict = nil
		d.mu.Unlock()

		wantPuts := 1
		serve(t, d, first.addr, func(o *HubOptions) {
			if offered {
				o.Uploads, wantPuts = uploads, 0
			}
		})

		d.wait(t, "the commit", func() bool { return len(d.committed) == 5 })
		if err := w.stop(); err != nil || uploads.asked.Load() != 1 || d.puts != wantPuts {
			t.Errorf("offered %v: %d direct uploads, %d through the leader, %v", offered, uploads.asked.Load(), d.puts, err)
		}
	}
}

// A worker gets no target for a unit that it does not have (C16).
func TestTargetOnlyForOwnUnits(t *testing.T) {
	all := units(2, 5)
	d := newDesk(all[0])
	uploads := storing(t, d)
	s := serve(t, d, "127.0.0.1:0", func(o *HubOptions) { o.Uploads = uploads })
	w := work(t, s.url(), nil)
	d.wait(t, "the commit", func() bool { return len(d.committed) == 5 })
	err := w.agent.uploadDirectly(t.Context(), w.agent.awaitLink(), newSpooled(loop.Delivery{Unit: all[1]}, "", 1), strings.NewReader("x"))
	if err == nil || !strings.Contains(err.Error(), "not with this worker") || uploads.asked.Load() != 1 {
		t.Errorf("%d targets, %v", uploads.asked.Load(), err)
	}
}

// hanging is a bundle whose reads block, like an upload to a store that has stopped responding.
type hanging chan struct{}

func (h hanging) ReadAt([]byte, int64) (int, error) { <-h; return 0, io.ErrUnexpectedEOF }

func TestStalledUploadIsAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u, lake, bundle := units(1, 5)[0], t.TempDir(), make(hanging)
		defer close(bundle)

		target, err := sharing(newDesk(), lake, lake).issue("w1", u)
		if err != nil {
			t.Fatal(err)
		}

		closed, cancel := context.WithCancel(t.Context())
		cancel() // the socket discards frames
		l := &link{socket: &socket{ctx: closed}}
		go func() {
			synctest.Wait()
			l.handleTarget(&wire.Target{Unit: u.ID(), Dir: target.Dir, Draft: target.Draft})
		}()
		began := time.Now()
		err = (&Agent{o: AgentOptions{Name: "w1"}}).uploadDirectly(t.Context(), l, newSpooled(loop.Delivery{Unit: u}, "", 10), bundle)
		if err == nil || time.Since(began) != uploadStall+uploadHeartbeat {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestUploadBreaker(t *testing.T) {
	var b uploadBreaker
	at := func(seconds int) time.Time { return time.Unix(int64(seconds), 0) }
	if !b.allows(at(0)) || !b.allows(at(1)) || b.trip(at(1), at(2)) != time.Minute || b.trip(at(1), at(3)) != 0 {
		t.Fatal("concurrent failures do not count once")
	}
	if b.reset(at(1)); b.allows(at(61)) {
		t.Error("an upload from before the failure closed the breaker")
	}
	if !b.allows(at(62)) || b.allows(at(63)) || b.trip(at(62), at(64)) != 2*time.Minute {
		t.Error("there is not one probe, whose failure doubles the backoff")
	}
	if b.allows(at(183)) || !b.allows(at(184)) {
		t.Error("the second probe is not after two minutes")
	}
	if b.reset(at(184)); !b.allows(at(185)) || !b.allows(at(186)) {
		t.Error("a verdict on the probe did not close the breaker")
	}
}
