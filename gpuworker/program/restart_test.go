package program

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/loop"
)

const (
	fragileMode = "fragile: "
	journalEnv  = "HONE_TEST_JOURNAL" // a file with a line for each sample that fragile has begun
)

// fragile is a generator with one fault, whose samples have the number of their process.
func fragile(fault string) {
	journal, _ := os.OpenFile(os.Getenv(journalEnv), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	made := 0
	hasLostDevice := false
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var q question
		json.Unmarshal(in.Bytes(), &q)
		if q.Type == "describe" {
			restartAfter := map[string]int{"declares a leak": 4}[fault]
			fmt.Printf(`{"type":"description","protocol":1,"version":"1","restart_after":%d,"concurrency":%d}`+"\n",
				restartAfter, map[string]int{"crashes concurrently": 4}[fault])
			continue
		}

		for i, s := range q.Samples {
			if fault == "crashes concurrently" && s.Index <= 5 && q.Samples[min(i+3, len(q.Samples)-1)].Index >= 5 {
				os.Exit(139) // sample 5 is one of the four in progress
			}
			if fault == "leaks" && made == 4 {
				os.Exit(137)
			}
			fmt.Fprintln(journal, s.Index)
			made++

			switch {
			case fault == "hangs" && s.Index == 5:
				hang()
			case fault == "breaks" && s.Index >= 5:
				os.Exit(1)
			case fault == "asserts" && (s.Index == 5 || hasLostDevice):
				hasLostDevice = true
				fmt.Printf(`{"type":"sample","index":%d,"error":"CUDA error: device-side assert triggered"}`+"\n", s.Index)
				continue
			}

			name := fmt.Sprint(s.Index)
			os.WriteFile(filepath.Join(q.Dir, name), fmt.Appendf(nil, "%08d", os.Getpid()), 0o600)
			width := map[bool]int{false: 8, true: 7}[fault == "miscounts"]
			fmt.Printf(`{"type":"sample","id":%q,"index":%s,"files":{"a.png":%q},`+
				`"pixels":{"a.png":{"width":%d,"height":1,"channels":1,"bits":8}}}`+"\n", q.ID, name, name, width)
		}
		fmt.Printf(`{"type":"done","id":%q,"samples":%d}`+"\n", q.ID, len(q.Samples))
	}
}

// fragileRun is what a fragile generator has done so far.
type fragileRun struct {
	*Generator
	journal string
	// processes has the process of each emitted sample.
	processes []string
	failed    []uint64
}

func openFragile(t *testing.T, fault string) *fragileRun {
	t.Helper()
	r := &fragileRun{journal: filepath.Join(t.TempDir(), "journal")}
	p := newProgram(t, fragileMode+fault).always()
	p.options.Command = fmt.Sprintf("%s='%s' %s", journalEnv, r.journal, p.options.Command)
	p.options.maxBackoff = time.Millisecond
	if fault == "hangs" {
		p.options.UnitTimeout = 2 * time.Second
	}
	r.Generator = open(t, p)
	t.Cleanup(func() {
		r.Close()
		p.gone(t)
	})
	return r
}

func (r *fragileRun) make(t *testing.T, u Unit) error {
	t.Helper()
	u.Failed = func(index uint64, _ error) error {
		r.failed = append(r.failed, index)
		return nil
	}
	return r.Make(t.Context(), u, func(_ uint64, members []loop.Member) error {
		decoded, err := png.Decode(bytes.NewReader(members[0].Bytes))
		r.processes = append(r.processes, fmt.Sprint(decoded))
		return err
	})
}

func (r *fragileRun) begun() []string {
	text, _ := os.ReadFile(r.journal)
	return strings.Fields(string(text))
}

// lifetimes returns the number of samples that each process has made.
func (r *fragileRun) lifetimes() (counts []int) {
	for i, process := range r.processes {
		if i == 0 || process != r.processes[i-1] {
			counts = append(counts, 0)
		}
		counts[len(counts)-1]++
	}
	return counts
}

func TestAFailureCostsOnlyTheSampleThatCausedIt(t *testing.T) {
	for fault, want := range map[string]struct {
		begun     string
		failed    []uint64
		lifetimes []int
	}{
		"leaks":                {"0 1 2 3 4 5 6 7 8 9", nil, []int{4, 4, 2}},
		"declares a leak":      {"0 1 2 3 4 5 6 7 8 9", nil, []int{4, 4, 2}},
		"crashes concurrently": {"0 1 2 3 4 6 7 8 9", []uint64{5}, []int{2, 3, 4}},
		"hangs":                {"0 1 2 3 4 5 5 6 7 8 9", []uint64{5}, []int{5, 4}},
	} {
		t.Run(fault, func(t *testing.T) {
			r := openFragile(t, fault)

			if err := r.make(t, someUnit(0, 10)); err != nil {
				t.Fatal(err)
			}

			begun := strings.Join(r.begun(), " ")
			if begun != want.begun || !slices.Equal(r.failed, want.failed) || !slices.Equal(r.lifetimes(), want.lifetimes) {
				t.Errorf("begun: %s; failed: %v; samples by process: %v; want %v", begun, r.failed, r.lifetimes(), want)
			}
		})
	}
}

func TestAProcessThatHasLostItsDeviceFailsNoFurtherSample(t *testing.T) {
	r := openFragile(t, "asserts")

	err := r.make(t, someUnit(0, 10))

	if err != nil || !slices.Equal(r.failed, []uint64{5}) || len(r.processes) != 9 {
		t.Errorf("failed: %v; %d samples; error %v", r.failed, len(r.processes), err)
	}
}

func TestAProgramThatStopsAtEverySampleFailsItsUnit(t *testing.T) {
	r := openFragile(t, "breaks")

	err := r.make(t, someUnit(0, 100))

	if !isStop(err) || len(r.failed) != maxBlamed || len(r.processes) != 5 {
		t.Errorf("failed: %v; %d samples; error %v", r.failed, len(r.processes), err)
	}
}

func TestPixelsOfAnotherSizeAreAViolation(t *testing.T) {
	err := openFragile(t, "miscounts").make(t, someUnit(0, 10))

	if err == nil || !strings.Contains(err.Error(), "8 bytes; these pixels take 7") {
		t.Error(err)
	}
}

func TestAProcessIsReplacedWhenItsSamplesBeginToBeRejected(t *testing.T) {
	for name, c := range map[string]struct {
		rejected, atEnd int
		want            []int
	}{
		"all after the twelfth":        {28, 28, []int{40, 12, 12, 4}},
		"a few at the end":             {5, 5, []int{68}},
		"as many as could be expected": {30, 10, []int{68}},
		"all from the beginning":       {40, 40, []int{68}},
	} {
		t.Run(name, func(t *testing.T) {
			r := openFragile(t, "none")
			first := someUnit(0, 40)
			retry := someUnit(12, 28)
			retry.IsRetry = true

			firstErr := r.make(t, first)
			r.Judged(first.ID, c.rejected, c.atEnd)
			retryErr := r.make(t, retry)

			if got := r.lifetimes(); firstErr != nil || retryErr != nil || !slices.Equal(got, c.want) {
				t.Errorf("samples by process: %v, want %v; errors %v, %v", got, c.want, firstErr, retryErr)
			}
		})
	}
}

func TestRestartsExceedTheirBudgetOnlyIfTheyHelp(t *testing.T) {
	for rejectedRetries, wantRestart := range map[int]bool{0: true, 10: false} {
		r := openFragile(t, "none")
		decay := func(u Unit) {
			r.make(t, u)
			r.Judged(u.ID, 10, 10)
		}
		decay(someUnit(0, 30))
		retry := someUnit(20, 10)
		retry.IsRetry = true
		r.make(t, retry)
		r.Judged(retry.ID, rejectedRetries, 0)

		r.decay.restarts = 1 << 20
		decay(someUnit(30, 200))
		before := len(r.lifetimes())
		r.make(t, someUnit(2000, 1))

		if isRestarted := len(r.lifetimes()) > before; isRestarted != wantRestart {
			t.Errorf("after %d rejected retries, the samples by process are %v", rejectedRetries, r.lifetimes())
		}
	}
}
