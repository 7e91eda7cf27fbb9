package program

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"hone/loop"
	"hone/loop/space"
	"hone/tests/await"
	"hone/tests/long"
)

// world is a space with every kind of factor.
func world() *loop.Space {
	return &loop.Space{Name: "parts", Version: 1, Factors: []loop.Factor{
		{Name: "light", Kind: space.Categorical, Levels: []loop.Level{{Name: "low", Target: 0.5}, {Name: "day <1>", Target: 0.5}}},
		{Name: "distance", Kind: space.Numeric, Levels: []loop.Level{{Name: "[0,5)", Target: 0.5, High: 5}, {Name: "[5,10)", Target: 0.5, Low: 5, High: 10}}},
		{Name: "glove", Kind: space.Ordinal, Levels: []loop.Level{{Name: "no", Target: 0.5}, {Name: "yes", Target: 0.5}}},
		{Name: "glove_colour", Kind: space.Categorical, Levels: []loop.Level{{Name: "blue", Target: 1}}, When: &space.LevelSet{Factor: 2, Levels: []int{1}}},
	}, Derived: []space.Derived{{Name: "visible", Levels: []string{"no", "yes"}, Otherwise: 1,
		Rules: []space.DerivedRule{{When: []space.LevelSet{{Factor: 0, Levels: []int{0}}}, Level: 0}}}}}
}

func someUnit(first uint64, count int) Unit {
	u := Unit{ID: fmt.Sprintf("first.1-t0-0-%d-%d", first, count), Campaign: "first", CampaignSeed: 7, Space: world()}
	for i := range uint64(count) {
		s := Sample{Index: first + i, Seed: 1<<63 + first + i, Scenario: loop.Scenario{Codes: []loop.Code{0, 1, 1, 0}, Fractions: []uint32{0, 1 << 31, 0, 0}}}
		if i%2 == 1 {
			s.Scenario.Codes = []loop.Code{1, 0, 0, space.Absent}
		}
		u.Samples = append(u.Samples, s)
	}
	return u
}

// makeUnit makes a unit and returns its samples in the order of their indices.
func makeUnit(ctx context.Context, g *Generator, u Unit) (samples []string, err error) {
	made := map[uint64]string{}
	err = g.Make(ctx, u, func(index uint64, members []loop.Member) error {
		for _, m := range members {
			made[index] += m.Ext + "=" + string(m.Bytes) + ";"
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	for _, s := range u.Samples {
		samples = append(samples, made[s.Index])
	}
	return samples, nil
}

// isRight makes a unit and checks every byte of it.
func isRight(t *testing.T, g *Generator, first uint64) {
	t.Helper()
	got, err := makeUnit(t.Context(), g, someUnit(first, 4))
	if err != nil {
		t.Fatal(err)
	}

	for i, s := range got {
		want := "map[distance:7.5 glove:yes glove_colour:blue light:low]"
		if i%2 == 1 {
			want = "map[distance:2.5 glove:no light:day <1>]"
		}
		if want := fmt.Sprintf("a.txt=seed %d;b.txt=%s;", 1<<63+first+uint64(i), want); s != want {
			t.Errorf("sample %d is %s, not %s", i, s, want)
		}
	}
}

func open(t *testing.T, p *program) *Generator {
	t.Helper()
	g, err := OpenGenerator(t.Context(), p.options)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// cards have a letter each.
type cards string

func (c cards) Environment(process int) []string { return []string{"CARD=" + string(c[process])} }

// Each process has its own GPU, and the replacement of a dead process gets the same GPU.
func TestProcessesHaveEnvironmentsOfTheirOwn(t *testing.T) {
	p := newProgram(t, "right")
	file := filepath.Join(t.TempDir(), "seats")
	// The first process on card b has a child, so that its slot becomes free only some time after its death.
	p.options.Command = fmt.Sprintf(`echo "$HONE_SLOT $CARD $$" >>'%[1]s'
		if [ $CARD = b ] && mkdir '%[1]s.child' 2>/dev/null; then sleep 60 >/dev/null 2>&1 & fi
		exec env %[2]s`, file, p.options.Command)
	p.options.Processes, p.options.AtOnce, p.options.Places = 3, true, cards("abc")
	g := open(t, p)
	seated := func() (slots []string, pid int) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if slots = append(slots, fields[0]+fields[1]); fields[1] == "b" {
				pid, _ = strconv.Atoi(fields[2])
			}
		}
		slices.Sort(slots)
		return slots, pid
	}
	slots, pid := seated()
	if !slices.Equal(slots, []string{"0a", "1b", "2c"}) {
		t.Fatalf("%v", slots)
	}

	g.pool.mu.Lock()
	onCardB := g.pool.slots[1][0]
	g.pool.mu.Unlock()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	await.Receive(t, onCardB.stopping) // the pool has noticed the exit of the idle process, and still waits for its child

	for len(slots) == 3 { // until a third process is needed
		var wg sync.WaitGroup
		for i := range uint64(3) {
			wg.Go(func() { _, _ = makeUnit(t.Context(), g, someUnit(4*i, 4)) })
		}
		wg.Wait()
		slots, _ = seated()
	}

	if !slices.Equal(slots, []string{"0a", "1b", "1b", "2c"}) {
		t.Errorf("%v", slots)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
}

// losing are cards of which one has gone when there is a file.
type losing struct {
	cards
	file string
}

func (l losing) Gone(process int) error {
	if _, err := os.Stat(l.file); err == nil && l.cards[process] == 'b' {
		return errors.New("it has fallen off the bus")
	}
	return nil
}

// threeCards are three GPUs with an unknown amount of memory.
type threeCards struct{}

func (threeCards) Sizes() []int64                       { return make([]int64, 3) }
func (threeCards) Taken(context.Context) (Taken, error) { return Taken{}, nil }

// When a GPU falls off the bus, its running units fail. The processes on the other GPUs generate all later units.
func TestGPUFallsOffTheBus(t *testing.T) {
	for _, room := range []bool{false, true} {
		p := newProgram(t, "right")
		gone := filepath.Join(t.TempDir(), "gone")
		p.options.Command = fmt.Sprintf(`[ "$CARD" = b ] && [ -e '%s' ] && exit 1; exec env %s`, gone, p.options.Command)
		p.options.Processes, p.options.AtOnce, p.options.Places = 3, true, losing{"abc", gone}
		if room {
			p.options.Room = NewRoom(threeCards{})
		}

		g := open(t, p)
		if err := os.WriteFile(gone, nil, 0o600); err != nil {
			t.Fatal(err)
		}

		g.pool.mu.Lock()
		pid := g.pool.slots[1][0].program.ID
		g.pool.mu.Unlock()

		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}

		failures := func() int32 {
			var wg sync.WaitGroup
			var failed atomic.Int32
			for i := range uint64(3) { // as many as there are slots
				wg.Go(func() {
					if _, err := makeUnit(t.Context(), g, someUnit(4*i, 4)); err != nil {
						failed.Add(1)
					}
				})
			}

			wg.Wait()
			return failed.Load()
		}

		for known := false; !known; { // until a process has failed there
			failures()
			g.pool.mu.Lock()
			known = g.pool.lostSlots[1]
			g.pool.mu.Unlock()
		}

		var failed int32
		for range 5 {
			failed += failures()
		}

		if failed > 1 { // one may have been on its way there
			t.Errorf("room %v: %d units failed", room, failed)
		}
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	}
}

// The requests that are waiting when a GPU disappears do not start a second process on the other GPU.
func TestNoProcessReplacesOneWhoseGPUIsGone(t *testing.T) {
	p := newProgram(t, "right")
	gone, starts := filepath.Join(t.TempDir(), "gone"), filepath.Join(t.TempDir(), "starts")
	p.options.Command = fmt.Sprintf(`echo $CARD >>'%s'; exec env %s`, starts, p.options.Command)
	p.options.Processes, p.options.AtOnce, p.options.Places = 2, true, losing{"ab", gone}
	g := open(t, p)

	g.pool.mu.Lock()
	onCardB := g.pool.slots[1][0]
	g.pool.mu.Unlock()
	loseCardB := sync.OnceFunc(func() {
		if err := errors.Join(os.WriteFile(gone, nil, 0o600), syscall.Kill(onCardB.program.ID, syscall.SIGKILL)); err != nil {
			t.Error(err)
		}
	})
	isLossKnown := func() bool {
		g.pool.mu.Lock()
		defer g.pool.mu.Unlock()
		return g.pool.lostSlots[1]
	}

	var requests sync.WaitGroup
	for i := range uint64(12) {
		requests.Go(func() {
			for !isLossKnown() && !t.Failed() {
				_, _ = makeUnit(t.Context(), g, someUnit(4*i, 4)) // a unit on card b may fail
				loseCardB()
			}
		})
	}
	requests.Wait()
	isRight(t, g, 0)

	started, err := os.ReadFile(starts)
	if cards := strings.Fields(string(started)); err != nil || len(cards) != 2 {
		t.Errorf("processes started on the cards %v (%v), want one on each", cards, err)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
}

func TestGeneratorMakesUnits(t *testing.T) {
	p := newProgram(t, "right")
	p.options.Processes = 3
	g := open(t, p)
	if d, want := g.Describe(), (loop.Generator{Name: "parts", Version: "1", Deterministic: true}); d != want {
		t.Errorf("describes itself as %+v, not %+v", d, want)
	}
	if need, want := g.Need(), (loop.Need{Batch: 32, Memory: 9000}); need != want {
		t.Errorf("needs %+v, not %+v", need, want)
	}

	var wg sync.WaitGroup
	for i := range uint64(12) {
		wg.Go(func() { isRight(t, g, 4*i) })
	}

	wg.Wait()
	if n := len(p.processes()); n > 3 {
		t.Errorf("%d processes for 3", n)
	}
	if units, _ := filepath.Glob(filepath.Join(p.options.Dir, "*", "*")); len(units) > 0 {
		t.Errorf("directories of units that are over: %v", units)
	}

	// A unit larger than the pipe, which is answered while it is still written.
	if samples, err := makeUnit(t.Context(), g, someUnit(1<<32-600, 512)); err != nil || len(samples) != 512 {
		t.Errorf("%d of 512 samples: %v", len(samples), err)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
	if _, err := makeUnit(t.Context(), g, someUnit(0, 1)); !errors.Is(err, errClosed) {
		t.Errorf("made after the end: %v", err)
	}
}

// All processes are there from the beginning, and what each took to load is told with the
// first unit that it makes.
func TestLoading(t *testing.T) {
	p := newProgram(t, "right")
	p.options.Processes, p.options.AtOnce = 3, true
	g := open(t, p)
	if n := len(p.processes()); n != 3 {
		t.Errorf("%d processes before the first unit", n)
	}

	var loads []time.Duration
	for i := range uint64(2) {
		u := someUnit(4*i, 4)
		u.Begun = func(loading time.Duration) { loads = append(loads, loading) }
		if _, err := makeUnit(t.Context(), g, u); err != nil {
			t.Fatal(err)
		}
	}

	if len(loads) != 2 || loads[0] <= 0 || loads[1] != 0 {
		t.Errorf("loaded for %v", loads)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}

	p.gone(t)
	p = newProgram(t, "exits at start").always()
	p.options.Processes, p.options.AtOnce = 3, true
	if _, err := OpenGenerator(t.Context(), p.options); err == nil || !strings.Contains(err.Error(), "3 of 3 processes") || !strings.Contains(err.Error(), "no module named torch") {
		t.Errorf("%v", err)
	}
	p.gone(t)
}

func TestGeneratorThatDoesWrong(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	for _, c := range []struct {
		mode string
		rule Rule
		says string // part of the error
	}{
		{"another type", RuleMessages, `type "progress"`},
		{"another field", RuleMessages, `unknown field "file"`},
		{"two objects", RuleMessages, ""},
		{"not UTF-8", RuleMessages, "not UTF-8"},
		{"a line without end", RuleMessages, "lines of at most 1048576 bytes"},
		{"huge number", RuleMessages, "1e400"},
		{"negative index", RuleMessages, "-1"},
		{"index beyond 64 bits", RuleMessages, "18446744073709551616"},
		{"wrong index", RuleIndices, "index 1008, which was not asked for"},
		{"no index", RuleIndices, "one without an index"},
		{"too few", RuleIndices, `"done" before index 8`},
		{"too many", RuleIndices, "index 12, which was not asked for"},
		{"twice", RuleIndices, "index 8 a second time"},
		{"another count", RuleIndices, "samples 4, got 5"},
		{"no count", RuleIndices, "samples 4, got none"},
		{"no output", RuleOutputs, "sample 8 without it"},
		{"a bad member", RuleFiles, "../c"},
		{"above", RuleFiles, `"../secret"`},
		{"above and back", RuleFiles, "a path below dir"},
		{"absolute", RuleFiles, "a path below dir"},
		{"empty path", RuleFiles, "a path below dir"},
		{"a link", RuleFiles, "a symbolic link"},
		{"a link within", RuleFiles, "a symbolic link"},
		{"through a link", RuleFiles, "up/passwd"},
		{"a pipe", RuleFiles, "a named pipe"},
		{"a device", RuleFiles, "null"},
		{"a directory", RuleFiles, "a directory"},
		{"no file", RuleFiles, "no such file"},
		{"unreadable", RuleFiles, "y/y"},
		{"2 GiB", RuleFiles, "of 2147483648 bytes"},
		{"65 MiB in two", RuleFiles, "at most 67108864 bytes in a sample"},
		{"one file for all", RuleFiles, `"a" a second time`},
		{"dies", RuleAlive, "exit status 3"},
		{"is killed", RuleAlive, "signal: killed"},
		{"kills its group", RuleAlive, "signal: killed"},
		{"no end", RuleAlive, "exit status 0"},
		{"hangs", RuleTime, "within 300ms"},
		{"hangs and ignores SIGTERM", RuleTime, "within 300ms"},
		{"closes stdout", RuleAlive, "although the program lives"},
		{"leaves a child with the pipes", RuleAlive, "exit status 0"},
		{"lets a child go with the pipes", RuleAlive, "exit status 0"},
		{"failed", RuleMade, "no such asset: glove_7"},
		{"one sample fails", RuleMade, "sample 9: cut off"}, // to a caller without Unit.Failed
	} {
		t.Run(c.mode, func(t *testing.T) {
			p := newProgram(t, c.mode)
			if c.rule == RuleTime {
				p.options.UnitTimeout = 300 * time.Millisecond
			}

			g := open(t, p)
			_, err := makeUnit(t.Context(), g, someUnit(8, 4))
			if err == nil {
				t.Fatal("nothing was found wrong")
			}

			breach := breachOf(t, err)
			if breach.Rule != c.rule || !strings.Contains(err.Error(), c.says) {
				t.Errorf("breach of %s, not %s:\n%v\nshould speak of %s", breach.Rule, c.rule, err, c.says)
			}
			if strings.ContainsFunc(err.Error(), func(r rune) bool { return r == 0xFFFD || r < ' ' && r != '\n' }) || len(err.Error()) > 4096 {
				t.Errorf("an error that nobody can read: %q", err)
			}
			if c.mode == "dies" && !strings.Contains(err.Error(), "CUDA out of memory") {
				t.Errorf("the last words are missing: %v", err)
			}

			p.options.UnitTimeout = time.Minute
			g.pool.o.UnitTimeout = time.Minute
			if c.mode != "one sample fails" { // whose process is kept, and does so again
				isRight(t, g, 100)
			}
			if err := g.Close(); err != nil {
				t.Error(err)
			}
			p.gone(t)
		})
	}
}

// Unusual but valid behaviour.
func TestGeneratorThatIsOdd(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for _, mode := range []string{"floods stderr", "read-only directories", "closes stdin", "ends after the unit", "talks on", "ignores the end",
		"garbage", "an empty line", "a list", "deep", "progress before an answer"} {
		t.Run(mode, func(t *testing.T) {
			p := newProgram(t, mode)
			said := &counter{}
			p.options.Logger = slog.New(said)
			g := open(t, p)
			isRight(t, g, 0)
			if mode == "ends after the unit" {
				// That the process is gone does not mean that the pool knows.
				await.For(t, "that it is noticed", func() error {
					got := g.pool.idleViolation()
					return await.That(got != nil, got)
				})
			}
			if mode != "closes stdin" { // which cannot take another request
				isRight(t, g, 100)
			}

			if err := g.Close(); err != nil {
				t.Error(err)
			}
			p.gone(t)
			if n := said.count(); n > 100*linesPerWindow {
				t.Errorf("%d lines in the log", n)
			}
		})
	}
}

// counter counts log lines.
type counter struct {
	mu sync.Mutex
	n  int
}

func (c *counter) Enabled(context.Context, slog.Level) bool { return true }
func (c *counter) WithAttrs([]slog.Attr) slog.Handler       { return c }
func (c *counter) WithGroup(string) slog.Handler            { return c }
func (c *counter) Handle(context.Context, slog.Record) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.n++
	return nil
}

func (c *counter) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.n
}

func TestGeneratorThatDoesNotStart(t *testing.T) {
	for _, c := range []struct {
		mode, command string
		rule          Rule
		says          []string
	}{
		{mode: "exits at start", rule: RuleAlive, says: []string{"exit status 3", "no module named torch"}},
		{mode: "never answers", rule: RuleTime, says: []string{"--start-timeout"}},
		{mode: "no version", rule: RuleDescription, says: []string{"version"}},
		{mode: "old protocol", rule: RuleDescription, says: []string{"protocol 1, got protocol 2"}},
		{command: "hone-has-no-such-program --x", rule: RuleAlive, says: []string{"exit status 127", "not found", "/bin/sh", "python3 generator.py"}},
		{command: "echo 'hello world'", rule: RuleAlive, says: []string{"hello world"}},
		{command: "cat", rule: RuleMessages, says: []string{`type "describe"`}},
		{command: "cat >/dev/null; echo '", rule: RuleAlive, says: []string{"exit status 2"}},
	} {
		t.Run(c.mode+c.command, func(t *testing.T) {
			p := newProgram(t, c.mode).always()
			if c.command != "" {
				p.options.Command = c.command
			}
			if c.rule == RuleTime {
				p.options.StartTimeout = 300 * time.Millisecond
			}

			_, err := OpenGenerator(t.Context(), p.options)
			if err == nil {
				t.Fatal("it started")
			}
			if breach := breachOf(t, err); breach.Rule != c.rule {
				t.Errorf("breach of %s: %v", breach.Rule, err)
			}

			for _, s := range c.says {
				if !strings.Contains(err.Error(), s) {
					t.Errorf("%v\ndoes not speak of %s", err, s)
				}
			}
			p.gone(t)
		})
	}
}

func TestGeneratorThatBecomesAnother(t *testing.T) {
	p := newProgram(t, "another version").always()
	g := open(t, p)
	pid := p.processes()[0]
	isRight(t, g, 0)
	if number, err := strconv.Atoi(pid); err != nil || syscall.Kill(number, syscall.SIGKILL) != nil {
		t.Fatalf("kill %s: %v", pid, err)
	}

	await.For(t, "that its end is noticed", func() error {
		got := g.pool.idleViolation()
		return await.That(got != nil, got)
	})
	_, err := makeUnit(t.Context(), g, someUnit(0, 4))
	if breach := breachOf(t, err); breach.Rule != RuleDescription || !strings.Contains(err.Error(), "start Hone's process again") {
		t.Errorf("breach of %s: %v", breach.Rule, err)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

// A process that can make nothing any more, as its GPU has failed it, is started again.
func TestProcessThatFailsForEver(t *testing.T) {
	p := newProgram(t, "fails for ever")
	g := open(t, p)
	for range maxFailed {
		_, err := makeUnit(t.Context(), g, someUnit(0, 1))
		if breach := breachOf(t, err); breach.Rule != RuleMade {
			t.Fatal(err)
		}
	}

	isRight(t, g, 0)
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

// A sample that fails costs neither its unit nor its process, however often, unless the caller refuses it.
func TestSampleFails(t *testing.T) {
	p := newProgram(t, "one sample fails")
	g := open(t, p)
	before := p.processes()

	u := someUnit(8, 4)
	for range maxFailed + 1 {
		var failures []string
		u.Failed = func(index uint64, cause error) error {
			failures = append(failures, fmt.Sprint(index, " ", cause))
			return nil
		}
		samples, err := makeUnit(t.Context(), g, u)
		// The error ends in the value of HONE_SAMPLE_ERRORS.
		if err != nil || samples[1] != "" || samples[3] == "" || !slices.Equal(failures, []string{"9 cut off1"}) {
			t.Fatalf("made %q, failures %q: %v", samples, failures, err)
		}
	}

	u.Failed = func(_ uint64, cause error) error { return cause }
	if _, err := makeUnit(t.Context(), g, u); breachOf(t, err).Rule != RuleMade || !strings.Contains(err.Error(), "cut off") {
		t.Error(err)
	}
	if after := p.processes(); !slices.Equal(before, after) {
		t.Errorf("process %v was not kept: %v", before, after)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

// A program that fails again and again is started ever more rarely.
func TestPausesGrow(t *testing.T) {
	p := newProgram(t, "dies").always()
	g := open(t, p)
	g.pool.nextStart = time.Unix(1, 0)
	if until := g.DownUntil(); !until.IsZero() {
		t.Errorf("down until %v, though it has a process", until)
	}

	began := time.Now()
	if _, err := makeUnit(t.Context(), g, someUnit(0, 1)); err == nil {
		t.Fatal("it did not die")
	}
	if until := g.DownUntil(); until.Before(began.Add(minBackoff)) {
		t.Errorf("down until %v", until)
	}
	if g.pool.backoff != minBackoff {
		t.Errorf("the next process waits for %v", g.pool.backoff)
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}

	p.gone(t)
	synctest.Test(t, func(t *testing.T) {
		p := new(pool)
		for _, want := range []time.Duration{minBackoff, 2 * minBackoff, 4 * minBackoff} {
			p.noteFailure()
			p.noteFailure() // together with the other: it counts once
			if pause := time.Until(p.nextStart); pause != want {
				t.Errorf("a pause of %v, want %v", pause, want)
			}

			ctx, cancel := context.WithTimeout(t.Context(), want-1)
			if _, err := p.acquire(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("who does not want to wait: %v", err)
			}
			cancel()
			<-time.After(time.Until(p.nextStart) + 1) // the pause is over, in the bubble's time
		}
	})
}

// Cancelling a unit returns immediately; the process is kept if possible.
func TestGiveUp(t *testing.T) {
	long.Large(t)
	t.Run("the program finishes", func(t *testing.T) {
		p := newProgram(t, "right")
		g := open(t, p)
		before := p.processes()
		refusal := errors.New("the disk is full")
		if err := g.Make(t.Context(), someUnit(0, 4), func(uint64, []loop.Member) error { return refusal }); !errors.Is(err, refusal) {
			t.Errorf("%v", err)
		}

		isRight(t, g, 0)
		if after := p.processes(); !slices.Equal(before, after) {
			t.Errorf("process %v was not kept: %v", before, after)
		}
		if err := g.Close(); err != nil {
			t.Error(err)
		}
		p.gone(t)
	})

	t.Run("the program hangs", func(t *testing.T) {
		p := newProgram(t, "hangs")
		g := open(t, p)
		ctx, cancel := context.WithCancel(t.Context())
		given := make(chan error, 1)
		go func() {
			_, err := makeUnit(ctx, g, someUnit(0, 4))
			given <- err
		}()
		await.For(t, "the process to have the unit", func() error {
			g.pool.mu.Lock()
			defer g.pool.mu.Unlock()
			return await.That(len(g.pool.idle) == 0, len(g.pool.idle))
		})

		cancel()
		if err := await.Receive(t, given); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		if len(p.processes()) != 1 { // it has a minute
			t.Error("the unit was held until the process was gone")
		}
		if err := g.Close(); err != nil {
			t.Error(err)
		}
		p.gone(t)
	})
}

// Files that an earlier process left are swept. Files that another process is using are not.
func TestSweep(t *testing.T) {
	p := newProgram(t, "right")
	left := filepath.Join(p.options.Dir, "units-old", "u3", "dir")
	if err := os.MkdirAll(left, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(left, "x"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(left, 0o500); err != nil {
		t.Fatal(err)
	}

	one := open(t, p)
	two := open(t, p)
	isRight(t, one, 0)
	isRight(t, two, 0)
	if entries, _ := os.ReadDir(p.options.Dir); len(entries) != 2 {
		t.Errorf("%v in the directory of two", entries)
	}
	if err := errors.Join(one.Close(), two.Close()); err != nil {
		t.Error(err)
	}
	p.gone(t)
}

// kill -9 of the process that keeps a program, here a child of the test, leaves
// nothing of the program, nor of what it has started.
func TestNothingOutlivesUs(t *testing.T) {
	p := newProgram(t, "right")
	holder := exec.Command(os.Args[0])
	holder.Env = append(os.Environ(), holdEnv+"=export "+tokenEnv+"="+p.token+"; sleep 1000 & "+p.options.Command, holdDirEnv+"="+p.options.Dir)
	holder.Stderr = os.Stderr
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}

	await.For(t, "the program and its child", func() error {
		running := p.processes()
		return await.That(len(running) >= 2, running)
	})
	if err := holder.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = holder.Wait() // it was killed
	await.For(t, "the end of the program and its child", func() error {
		running := p.processes()
		return await.That(len(running) == 0, running)
	})
}
