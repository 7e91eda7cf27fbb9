package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"hone/loop"
	"hone/tests/await"
)

// takenEnv is how much memory a program of the tests says that it takes, to whom asks the driver.
const takenEnv = "HONE_TEST_TAKES"

// declaresEnv is what it declares; nothing if that is not set.
const declaresEnv = "HONE_TEST_DECLARES"

// driver knows of a card of 80,000 MiB what the programs of a test take of it.
type driver struct {
	programs []*program
	// blind: it lists no processes, as in a container; others is what is taken beside them.
	blind  bool
	others int64
}

func (d *driver) Sizes() []int64 { return []int64{80_000} }

func (d *driver) Taken(context.Context) (Taken, error) {
	taken, sum := map[int]int64{}, d.others
	for _, p := range d.programs {
		for _, pid := range p.processes() {
			environment, err := os.ReadFile("/proc/" + pid + "/environ")
			if err != nil {
				continue // gone meanwhile
			}
			_, value, _ := strings.Cut(string(environment), takenEnv+"=")
			value, _, _ = strings.Cut(value, "\x00")
			id, _ := strconv.Atoi(pid)
			taken[id], _ = strconv.ParseInt(value, 10, 64)
			sum += taken[id]
		}
	}

	if d.blind {
		taken = nil
	}
	return Taken{Cards: []int64{sum}, Processes: taken}, nil
}

// inRoom opens a program that shares a card with others, and notes in a file when it loads.
func inRoom(t *testing.T, room *Room, d *driver, loads, mode string, memory int) *Generator {
	t.Helper()
	p := newProgram(t, mode)
	d.programs = append(d.programs, p)
	p.options.Name, p.options.Room = fmt.Sprint("takes-", memory), room
	p.options.Command = fmt.Sprintf("echo %d >>'%s'; exec env %s=%d %s", memory, loads, takenEnv, memory, p.options.Command)
	return open(t, p)
}

// Models that do not fit on a GPU together are never loaded together, even without declared memory needs. A model's
// queued units run before the next model is loaded.
func TestRoom(t *testing.T) {
	for _, c := range []struct{ one, other, together, loads int }{
		{50_000, 60_000, 1, 4}, // two to be described, and one change each at most
		{20_000, 30_000, 2, 2},
	} {
		d := new(driver)
		room, loads := NewRoom(d), filepath.Join(t.TempDir(), "loads")
		one, other := inRoom(t, room, d, loads, "right", c.one), inRoom(t, room, d, loads, "right", c.other)
		together := func() int { return len(d.programs[0].processes()) + len(d.programs[1].processes()) }
		if n := together(); n != c.together {
			t.Errorf("%d processes of %d and %d MiB are there after they were opened", n, c.one, c.other)
		}

		var making sync.WaitGroup
		for i := range uint64(10) {
			making.Go(func() { isRight(t, one, 4*i) })
			making.Go(func() { isRight(t, other, 4*i) })
		}

		making.Wait()
		if n := together(); n != c.together {
			t.Errorf("%d processes of %d and %d MiB are there after their units", n, c.one, c.other)
		}
		text, err := os.ReadFile(loads)
		if n := strings.Count(string(text), "\n"); err != nil || n > c.loads {
			t.Errorf("%v: loaded %d times:\n%s", err, n, text)
		}
		if err := errors.Join(one.Close(), other.Close()); err != nil {
			t.Error(err)
		}

		for _, p := range d.programs {
			p.gone(t)
		}
	}
}

// A program that unexpectedly runs out of memory beside another is loaded again without it.
func TestTooLittleMemoryBesideAnother(t *testing.T) {
	d := new(driver)
	room, loads := NewRoom(d), filepath.Join(t.TempDir(), "loads")
	small, large := inRoom(t, room, d, loads, "right", 10_000), inRoom(t, room, d, loads, "lacks memory at start", 75_000)
	isRight(t, large, 0)
	isRight(t, small, 0)
	text, err := os.ReadFile(loads)
	if want := "10000\n75000\n75000\n10000\n"; err != nil || string(text) != want {
		t.Errorf("%v: loaded\n%s", err, text)
	}
	if err := errors.Join(small.Close(), large.Close()); err != nil {
		t.Error(err)
	}
}

// there are the programs of which a process runs.
func (d *driver) there() (out string) {
	for _, p := range d.programs {
		if len(p.processes()) > 0 {
			out += p.options.Name + " "
		}
	}
	return out
}

// A model is loaded while another is still working, if both fit, and stays loaded. When a new model needs more memory
// than is free, the least recently used one is evicted.
func TestLoadedWhenWorkIsNear(t *testing.T) {
	d := new(driver)
	room, loads := NewRoom(d), filepath.Join(t.TempDir(), "loads")
	var of []*Generator
	for _, takes := range []int{20_000, 30_000, 70_000, 40_000} {
		of = append(of, inRoom(t, room, d, loads, "right", takes))
	}

	small, middle, large := of[0], of[1], of[3]
	isRight(t, of[2], 0) // alone
	if there := d.there(); there != "takes-70000 " {
		t.Fatalf("%sare there", there)
	}

	working, release, made := make(chan bool, 8), make(chan bool), make(chan error, 2)
	go func() {
		made <- small.Make(t.Context(), someUnit(0, 2), func(uint64, []loop.Member) error {
			working <- true
			<-release
			return nil
		})
	}()

	await.Receive(t, working)
	go func() {
		made <- middle.Make(t.Context(), someUnit(0, 2), func(uint64, []loop.Member) error { return nil })
	}()
	await.For(t, "a second model beside the one that works", func() error {
		got := d.there()
		return await.That(got == "takes-20000 takes-30000 ", got)
	})
	close(release)
	if err := errors.Join(await.Receive(t, made), await.Receive(t, made)); err != nil {
		t.Fatal(err)
	}

	isRight(t, small, 4)
	isRight(t, large, 0)
	if there := d.there(); there != "takes-20000 takes-40000 " {
		t.Errorf("%sare there; the one in the middle was used longest ago", there)
	}

	for _, g := range of {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	}
}

// In a container the driver lists no processes: then what a program takes is what there is more
// than before it.
func TestMemoryInAContainer(t *testing.T) {
	d := &driver{blind: true, others: 5000}
	room, loads := NewRoom(d), filepath.Join(t.TempDir(), "loads")

	one, other := inRoom(t, room, d, loads, "right", 50_000), inRoom(t, room, d, loads, "right", 60_000)
	for _, g := range []*Generator{one, other} {
		isRight(t, g, 0)
		if n, want := g.Need().Memory, g.pool.o.Name; fmt.Sprint("takes-", n) != want {
			t.Errorf("%d MiB were measured of %s", n, want)
		}
	}

	if err := errors.Join(one.Close(), other.Close()); err != nil {
		t.Error(err)
	}
}

// A program that grows until it runs out of memory during a unit continues after its neighbour is evicted.
func TestGrowsBesideAnother(t *testing.T) {
	d := new(driver)
	room, loads := NewRoom(d), filepath.Join(t.TempDir(), "loads")
	small, growing := inRoom(t, room, d, loads, "right", 10_000), inRoom(t, room, d, loads, "dies", 20_000)
	if _, err := makeUnit(t.Context(), growing, someUnit(0, 4)); !LacksMemory(err) {
		t.Fatalf("%v", err)
	}

	isRight(t, growing, 0)
	if there := d.there(); there != "takes-20000 " {
		t.Errorf("%sare there", there)
	}
	if err := errors.Join(small.Close(), growing.Close()); err != nil {
		t.Error(err)
	}
}

// An out-of-memory failure during loading is reported in one line, whatever else the program wrote.
func TestTooLittleMemoryIsOneLine(t *testing.T) {
	_, err := OpenGenerator(t.Context(), newProgram(t, "lacks memory at start").options)
	if err == nil || strings.Contains(err.Error(), "\n") || !strings.Contains(err.Error(), "too little memory: torch.OutOfMemoryError: CUDA out of memory. Tried") || !LacksMemory(err) {
		t.Errorf("%v", err)
	}
}
