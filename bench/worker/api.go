package worker

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"gonum.org/v1/gonum/stat"

	"hone/bench/measure"
)

// caller is a script that calls a chat API: as a generator (write), as a gate (judge), or without Hone (alone).
//
//go:embed caller.py
var caller []byte

// mockAPI imitates a chat API. It answers after 0.5 to 2 s, or in 3 % of the requests at once with 429 and a
// Retry-After of 1 s.
type mockAPI struct {
	mu sync.Mutex
	traffic
}

// traffic is what the mock has recorded since the last call of take.
type traffic struct {
	// first is when the first request arrived, and last when the last one was answered.
	first, last time.Time
	// succeeded counts the successful requests. inFlight counts the requests in progress by model, and maxInFlight has
	// the peaks.
	succeeded             int
	inFlight, maxInFlight map[string]int
}

func (m *mockAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request struct{ Model string }
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	w.Header().Set("Content-Type", "application/json")
	if rand.Float64() < .03 {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
		fmt.Fprint(w, `{"error":{"message":"Rate limit reached"}}`)
		return
	}

	m.mu.Lock()
	if m.first.IsZero() {
		m.traffic = traffic{first: time.Now(), inFlight: map[string]int{}, maxInFlight: map[string]int{}}
	}

	inFlight := m.inFlight // take may replace m.inFlight while this request sleeps
	inFlight[request.Model]++
	m.maxInFlight[request.Model] = max(m.maxInFlight[request.Model], inFlight[request.Model])
	m.mu.Unlock()

	time.Sleep(measure.OrQuick(500*time.Millisecond+rand.N(1500*time.Millisecond), 10*time.Millisecond))
	m.mu.Lock()
	inFlight[request.Model]--
	m.succeeded++
	m.last = time.Now()
	m.mu.Unlock()

	fmt.Fprintf(w,
		`{"choices":[{"finish_reason":"stop","message":{"role":"assistant","content":"%d%s"}}],"usage":{"completion_tokens":200}}`,
		rand.Uint64(), strings.Repeat(" word", 200))
}

// take returns the traffic, and forgets it.
func (m *mockAPI) take() traffic {
	m.mu.Lock()
	defer m.mu.Unlock()
	observed := m.traffic
	m.traffic = traffic{}
	return observed
}

// measureAPI alternates between caller.py under Hone and the bare client, first without a gate and then with one.
func (s *workerBench) measureAPI(ctx context.Context, turns int) (all []measure.Measure, err error) {
	mock := new(mockAPI)
	endpoint := httptest.NewServer(mock)
	defer endpoint.Close()

	s.environment = []string{"OPENAI_BASE_URL=" + endpoint.URL, "OPENAI_API_KEY=none"}
	script := filepath.Join(s.dir, "caller.py")
	program := s.python + " " + script
	serverFlags := []string{"--gate-cmd", "judge=" + program + " judge"}

	runCases := func(ctx context.Context, run runHone) error {
		for _, c := range apiCases[measure.OrQuick(0, len(apiCases)-1):] {
			row, err := s.alternateCallers(ctx, run, mock, c, turns)
			if err != nil {
				return err
			}
			all = append(all, row)
		}
		return nil
	}
	err = s.withServerAndWorker(ctx, "caller="+program+" write", serverFlags, runCases)
	return all, err
}

// apiCase is one configuration of the part api.
type apiCase struct {
	name  string
	calls int // API calls per sample
	// makeFlags are for hone make, and baselineArgs are the matching arguments of caller.py without Hone.
	makeFlags, baselineArgs []string
}

var apiCases = []apiCase{
	{name: "worker/api", calls: 1},
	{name: "worker/api+judge", calls: 2, makeFlags: []string{"--gates", "judge"}, baselineArgs: []string{"judge"}},
}

// alternateCallers measures one case, with and without Hone in turn.
func (s *workerBench) alternateCallers(
	ctx context.Context, run runHone, mock *mockAPI, c apiCase, turns int,
) (row measure.Measure, err error) {
	var ratios, honeRates, baselineRates []float64
	maxInFlight := 0

	// rate returns the samples a second of the last run. It fails unless the mock has answered each call exactly once.
	rate := func(mode string) (float64, error) {
		observed := mock.take()
		if mode == "hone" {
			maxInFlight = max(maxInFlight, observed.maxInFlight["writer"], observed.maxInFlight["judge"])
		}
		if want := c.calls * s.samples; observed.succeeded != want {
			return 0, fmt.Errorf("%s: %d calls were answered, not %d", mode, observed.succeeded, want)
		}
		return float64(s.samples) / observed.last.Sub(observed.first).Seconds(), nil
	}

	for turn := range turns {
		name := fmt.Sprint("calls", c.calls, "-", turn)
		makeArgs := []string{
			"make", "--space", "noise", "--generator", "caller", "--yes", "--name", name, "-n", fmt.Sprint(s.samples),
		}
		if err := run(append(makeArgs, c.makeFlags...)...); err != nil {
			return row, err
		}
		honeRate, err := rate("hone")
		if err != nil {
			return row, err
		}

		scriptArgs := []string{filepath.Join(s.dir, "caller.py"), "alone", fmt.Sprint(s.samples)}
		baseline := s.command(ctx, "alone", s.python, append(scriptArgs, c.baselineArgs...)...)
		if out, err := baseline.CombinedOutput(); err != nil {
			return row, fmt.Errorf("the client alone: %w\n%s", err, out)
		}
		baselineRate, err := rate("alone")
		if err != nil {
			return row, err
		}

		ratios = append(ratios, honeRate/baselineRate)
		honeRates = append(honeRates, honeRate)
		baselineRates = append(baselineRates, baselineRate)
	}

	ratio, lower, upper := measure.Interval(ratios)
	row = measure.Measure{
		Name:  c.name,
		Value: stat.Mean(honeRates, nil),
		Unit:  "a second",
		Note: fmt.Sprintf(
			"the baseline is the same client without Hone; up to %d requests in flight from one process",
			maxInFlight),
	}.Against(stat.Mean(baselineRates, nil)).Within(lower, upper)
	row.Ratio = &ratio
	return row.WithGoal(ratio >= .9, "at least 90 %%"), nil
}
