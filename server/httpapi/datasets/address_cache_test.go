package datasets

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/httpapi/route"
)

// shelves yields the addresses of a version as often as it is asked, and counts.
type shelves struct {
	route.Objects
	asked []string
	fail  error
}

func (s *shelves) AddressesFrom(ctx context.Context, key string, first int64) iter.Seq2[loop.Address, error] {
	s.asked = append(s.asked, key)
	return func(yield func(loop.Address, error) bool) {
		for i := int(first); i < 3; i++ {
			if err := errors.Join(s.fail, ctx.Err()); err != nil {
				yield(loop.Address{}, err)
				return
			}
			if !yield(loop.Address{Key: fmt.Sprint(key, i/2), Offset: int64(i) << 40, Length: sample.MaxSampleBytes}, nil) {
				return
			}
		}
	}
}

// Addresses in use are loaded once, and evicted when they have no readers or their memory is needed.
func TestAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shelves := &shelves{fail: errors.New("the disk is away")}
		a := &addressCache{objects: shelves, prefixOf: always(state.DatasetVersion{})}
		version := func(key string, samples uint64) *state.DatasetVersion {
			return &state.DatasetVersion{Name: "loop", Version: 1, Samples: samples, Addresses: loop.Object{Key: key}}
		}
		find := func(key string) {
			t.Helper()
			at, err := a.lookup(t.Context(), version(key, 3), []int64{2, 0, 2})
			want := []loop.Address{{Key: key + "1", Offset: 2 << 40, Length: sample.MaxSampleBytes}, {Key: key + "0", Length: sample.MaxSampleBytes}}
			if err != nil || len(at) != 3 || at[0] != want[0] || at[1] != want[1] || at[2] != want[0] {
				t.Fatalf("%+v, %v", at, err)
			}
		}
		asked := func(want string) {
			t.Helper()
			if got := strings.Join(shelves.asked, " "); got != want {
				t.Fatalf("asked for %s, want %s", got, want)
			}
		}
		if _, err := a.lookup(t.Context(), version("a", 3), []int64{0}); !errors.Is(err, shelves.fail) {
			t.Fatal(err)
		}
		shelves.fail = nil
		gone, leave := context.WithCancel(t.Context())
		leave()
		if _, err := a.lookup(gone, version("a", 3), []int64{0}); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		shelves.asked = nil
		find("a") // whatever became of those before
		find("b")
		find("a")
		asked("a b")
		time.Sleep(addressTTL / 2)
		find("a")
		time.Sleep(addressTTL * 3 / 4)
		synctest.Wait()
		find("a")
		find("b")
		asked("a b b")

		// Three addresses come for four samples: the object is of another version.
		if _, err := a.lookup(t.Context(), version("c", 4), []int64{0}); err == nil || !strings.Contains(err.Error(), "3 samples, not of 4") {
			t.Fatal(err)
		}
		for _, v := range a.entries {
			v.size = maxCachedAddresses/2 + 1
		}
		find("d")
		if len(a.entries) != 4 {
			t.Errorf("kept %d versions, and all are being read", len(a.entries))
		}
		time.Sleep(crowdedTTL + 1)
		find("d")
		if len(a.entries) != 2 || a.entries[0].key != "d" || a.entries[1].key != "c" {
			t.Errorf("kept %d versions, want the newest and what there is room for", len(a.entries))
		}
	})
}

func always(
	prefix state.DatasetVersion,
) func(context.Context, *state.DatasetVersion, func(*state.DatasetVersion) bool) state.DatasetVersion {
	return func(context.Context, *state.DatasetVersion, func(*state.DatasetVersion) bool) state.DatasetVersion {
		return prefix
	}
}

func TestTheNextVersionReadsOnlyItsNewAddresses(t *testing.T) {
	first := state.DatasetVersion{Samples: 1, Addresses: loop.Object{Key: "first"}}
	a := &addressCache{objects: new(shelves), prefixOf: always(first)}
	cached := a.touch(&first)
	cached.packs = []string{"cached"}
	cached.rows = []rowAddress{{}}
	cached.loaded.Store(true)

	next := state.DatasetVersion{Samples: 3, Addresses: loop.Object{Key: "next"}}
	got, err := a.lookup(t.Context(), &next, []int64{0, 1, 2})
	if err != nil || got[0].Key != "cached" || got[1].Key != "next0" || got[2].Key != "next1" {
		t.Errorf("%+v, %v", got, err)
	}
}
