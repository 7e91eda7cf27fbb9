package description

import (
	"context"
	"image"
	"reflect"
	"testing"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
)

func TestScreeningDescribesThePhotographsForTheComparisonThatItExpects(t *testing.T) {
	s := &store{t: t}
	photographs := lists.Tabulate(40, func(int) Sample { return s.sample(48, 8) })
	steering := lists.Count(photographs, func(s Sample) bool { return !neighbours.HeldOut(s.Digest) })
	space := &loop.Space{Name: "parts"}
	tiles := framing
	tiles.Tile = image.Pt(16, 16)

	// describe returns the tiles' views, and the number of photographs that were read after the screening.
	describe := func(latest neighbours.Framing) ([]*neighbours.Views, int) {
		in := &Inspector{Read: func(_ context.Context, _ *loop.Space, _ loop.Reference, keep func(loop.Digest) bool) Set {
			return Listed(lists.Filter(photographs, func(s Sample) bool { return keep(s.Digest) }))
		}}
		in.noteFraming(space, latest)
		pool, err := in.Pool(t.Context(), space, Candidates{Versions: []loop.Reference{{Samples: 40}}, New: 1})
		if err != nil {
			t.Fatal(err)
		}

		s.reads.Store(0)
		views, err := pool.Reference().describe(t.Context(), &in.Describer, tiles)
		if err != nil {
			t.Fatal(err)
		}
		return views, int(s.reads.Load())
	}

	expected, fewReads := describe(tiles)
	unexpected, manyReads := describe(framing)

	if len(expected) != 9*steering || !reflect.DeepEqual(expected, unexpected) {
		t.Errorf("got %d and %d views, want the same %d", len(expected), len(unexpected), 9*steering)
	}
	if manyReads-fewReads != steering {
		t.Errorf("the expected framing takes %d reads and another one %d, for %d photographs", fewReads, manyReads, steering)
	}
}
