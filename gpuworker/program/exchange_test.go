package program

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"hone/loop"
	"hone/tests/await"
	"hone/tests/long"
)

// scripted returns the options of a shell program that describes itself with the given fields and then runs script.
// In it, ask reads a request and sets id and index, and verdict ID INDEX accepts a sample.
func scripted(t *testing.T, fields, script string) Options {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program.sh")
	text := `ask() { read -r line || exit; id=${line#*'"id":"'}; id=${id%%'"'*}; index=${line#*'"index":'}; index=${index%%,*}; }
verdict() { echo '{"type":"verdict","id":"'$1'","index":'$2',"accepted":true}'; echo '{"type":"done","id":"'$1'","samples":1}'; }
read -r line; echo '{"type":"description","protocol":1,"version":"1"` + fields + `}'
` + script + "\nwhile read -r line; do :; done\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Options{Name: "scripted", Command: "sh " + path, Dir: t.TempDir()}
}

func openScripted(t *testing.T, o Options) *Gate {
	t.Helper()
	g, err := OpenGate(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Close() })
	return g
}

func judgeIndex(ctx context.Context, g *Gate, index uint64, used func(loop.Usage)) error {
	_, _, _, err := g.Judge(ctx, TestSample{Space: world(), Index: index, Scenario: someUnit(0, 1).Samples[0].Scenario, Used: used})
	return err
}

// One process has three requests at once. It answers the first only after five later ones, which did not wait for it.
func TestConcurrentRequestsOvertake(t *testing.T) {
	g := openScripted(t, scripted(t, `,"concurrency":3`, `ask; slow="$id $index"
echo '{"type":"usage","id":"'$id'","amounts":{"calls":1}}'
ask; held="$id $index"
for n in 1 2 3 4; do ask; verdict $held; held="$id $index"; done
verdict $held; verdict $slow`))
	if g.Slots() != 3 || g.Batch() != 1 {
		t.Fatalf("%d slots, batches of %d", g.Slots(), g.Batch())
	}

	var wg sync.WaitGroup
	errs, begun := make([]error, 6), make(chan loop.Usage, 1)
	wg.Go(func() { errs[0] = judgeIndex(t.Context(), g, 0, func(u loop.Usage) { begun <- u }) })
	if used := await.Receive(t, begun); !maps.Equal(used, loop.Usage{"calls": 1}) {
		t.Errorf("%v", used)
	}

	for i := 1; i < len(errs); i++ {
		wg.Go(func() { errs[i] = judgeIndex(t.Context(), g, uint64(i), nil) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
}

// A concurrent generator gets the next unit as soon as it has fewer unanswered samples than its concurrency.
func TestConcurrentUnitsOverlap(t *testing.T) {
	g, err := OpenGenerator(t.Context(), scripted(t, `,"concurrency":2`, `
fails() { echo '{"type":"sample","id":"'$1'","index":'$2',"error":"no"}'; }
ask; first=$id; fails $first 0
ask; fails $id 2; echo '{"type":"done","id":"'$id'","samples":1}'
fails $first 1; echo '{"type":"done","id":"'$first'","samples":2}'`))
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()

	if g.Need().Batch != 2 {
		t.Errorf("%+v", g.Need())
	}

	first, second, taken := someUnit(0, 2), someUnit(2, 1), make(chan struct{})
	first.Failed, first.Taken = func(uint64, error) error { return nil }, func() { close(taken) }
	second.Failed = first.Failed
	done := make(chan error)
	go func() { done <- g.Make(t.Context(), first, nil) }()
	await.Receive(t, taken)
	if err := errors.Join(g.Make(t.Context(), second, nil), await.Receive(t, done)); err != nil {
		t.Error(err)
	}
}

// When a concurrent process dies, all its requests fail, and the next gets a new process.
func TestConcurrentProcessDies(t *testing.T) {
	once := filepath.Join(t.TempDir(), "once")
	g := openScripted(t, scripted(t, `,"concurrency":2`, fmt.Sprintf(`if mkdir '%s'; then ask; ask; exit 3; fi; ask; verdict $id $index`, once)))
	var wg sync.WaitGroup
	for i := range uint64(2) {
		wg.Go(func() {
			if err := judgeIndex(t.Context(), g, i, nil); err == nil || !strings.Contains(err.Error(), "exit status 3") {
				t.Errorf("%v", err)
			}
		})
	}

	wg.Wait()
	if err := judgeIndex(t.Context(), g, 2, nil); err != nil {
		t.Error(err)
	}
}

// A program that says it is waiting outlasts its timeout, with or without concurrency.
func TestWaitingRestartsTheTimeout(t *testing.T) {
	long.Medium(t)
	for _, fields := range []string{"", `,"concurrency":2`} {
		t.Run(fields, func(t *testing.T) {
			t.Parallel()
			o := scripted(t, fields, `ask; for n in 1 2 3 4 5 6 7 8; do echo '{"type":"waiting","id":"'$id'","reason":"429"}'; sleep 0.2; done; verdict $id $index`)
			o.UnitTimeout = 1500 * time.Millisecond
			if err := judgeIndex(t.Context(), openScripted(t, o), 0, nil); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestInvalidConcurrencyAndNotices(t *testing.T) {
	for _, c := range []struct{ fields, line, want string }{
		{`,"concurrency":2`, `{"type":"verdict","index":0,"accepted":true}`, `repeats the request's "id"`},
		{`,"concurrency":2`, `{"type":"done","id":"other","samples":1}`, "a response to a request in progress"},
		{`,"concurrency":2`, `{"type":"usage","id":"1","amounts":{"calls":-1}}`, "whole number"},
		{"", `{"type":"usage","id":"1","amounts":{"two words":1}}`, `"two words" is not a name`},
		{"", `{"type":"waiting"}`, `"waiting" with the "id" of its request`},
	} {
		err := judgeIndex(t.Context(), openScripted(t, scripted(t, c.fields, "ask; echo '"+c.line+"'")), 0, nil)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.line, err)
		}
	}

	for fields, want := range map[string]string{`,"concurrency":2,"batch":2`: "batch or concurrency", `,"concurrency":5000`: "at most 4096"} {
		if _, err := OpenGate(t.Context(), scripted(t, fields, "")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", fields, err)
		}
	}
}
