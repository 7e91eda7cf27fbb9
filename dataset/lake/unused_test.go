package lake

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/sample"
)

// The samples of a partlyUsedPack, in order.
const (
	droppedByMerge = iota
	liveFirst
	secondCopy            // its row is void
	publishedAndWithdrawn // its row is void, but a version refers to it
	liveSecond
	droppedAtEnd
	samplesInPack
)

// partlyUsedPack is a pack of epoch 1, with the objects that refer to some of its samples.
type partlyUsedPack struct {
	lake      *Lake
	key       string
	addresses []loop.Address // by sample
	referrers []loop.Part
}

func sampleContent(sample int) []byte { return fmt.Appendf(nil, "<sample %d>", sample) }

// forEachPartlyUsedPack runs a test on a plain and on a compressed pack.
func forEachPartlyUsedPack(t *testing.T, test func(*testing.T, partlyUsedPack)) {
	t.Run("plain", func(t *testing.T) { test(t, writePartlyUsedPack(t, openLake(t))) })
	t.Run("compressed", func(t *testing.T) { test(t, writePartlyUsedPack(t, compacting(openLake(t)))) })
}

func writePartlyUsedPack(t *testing.T, l *Lake) partlyUsedPack {
	t.Helper()
	p := partlyUsedPack{lake: l}
	rows := sampleRows(0, samplesInPack)

	var pack testPack
	for i := range rows {
		members := []loop.Member{{Ext: "txt", Bytes: sampleContent(i)}}
		entries, digest, err := sample.AppendSample(nil, rows[i].Name.Key(), members)
		must(t, err)
		pack.samples = append(pack.samples, entries)
		pack.digests = append(pack.digests, digest)
	}
	p.key = pack.put(t, p.lake).Key
	for i := range rows {
		rows[i].Address = pack.address(p.key, i)
		p.addresses = append(p.addresses, rows[i].Address)
	}

	part := writeSamples(t, p.lake, gloveSpace(t), rows[liveFirst:droppedAtEnd]...)
	published := rows[publishedAndWithdrawn]
	row := loop.ManifestRow{
		Name:   published.Name,
		Digest: published.Digest,
		Weight: 1,
		Split:  published.Name.Domain.String(),
	}
	p.referrers = []loop.Part{
		{Object: part, Void: []uint32{secondCopy - liveFirst, publishedAndWithdrawn - liveFirst}},
		{Object: writeVersion(t, p.lake, []entry{{row, published.Address}}).addresses},
	}
	return p
}

func (p partlyUsedPack) checkNothingIsUnused(t *testing.T, lastEpoch uint64) {
	t.Helper()
	got, err := p.lake.UnusedRanges(t.Context(), p.referrers, lastEpoch, true /* includeUnusedPacks */)
	if err != nil || len(got) > 0 {
		t.Errorf("got the unused ranges %v (%v), want none", got, err)
	}
}

// eraseUnused rewrites the pack in epoch 2 without its unused samples.
func (p partlyUsedPack) eraseUnused(t *testing.T) {
	t.Helper()
	unused, err := p.lake.UnusedRanges(t.Context(), p.referrers, 1, false /* includeUnusedPacks */)
	must(t, err)

	// A sample that the user erases is unused too, so the caller may name it twice.
	rewritten, err := p.lake.Erase(t.Context(), 2, p.key, append(unused["loop"], p.addresses[secondCopy]))
	must(t, err)
	p.lake.SetForwarding(func(string) string { return rewritten.Key })
}

// C35
func TestASampleIsUnusedIfNoLiveRowAndNoVersionRefersToIt(t *testing.T) {
	forEachPartlyUsedPack(t, func(t *testing.T, p partlyUsedPack) {
		got, err := p.lake.UnusedRanges(t.Context(), p.referrers, 1, false /* includeUnusedPacks */)

		want := []loop.Address{p.addresses[droppedByMerge], p.addresses[secondCopy], p.addresses[droppedAtEnd]}
		if err != nil || !slices.Equal(got["loop"], want) {
			t.Errorf("got %v (%v), want %v", got, err, want)
		}
	})
}

// More rows may still come to refer to such a pack.
func TestAPackOfTheOpenEpochHasNoUnusedSamples(t *testing.T) {
	forEachPartlyUsedPack(t, func(t *testing.T, p partlyUsedPack) {
		p.checkNothingIsUnused(t, 0)
	})
}

// C35
func TestErasingUnusedSamplesLeavesTheOthersInPlace(t *testing.T) {
	forEachPartlyUsedPack(t, func(t *testing.T, p partlyUsedPack) {
		p.eraseUnused(t)

		for sample, address := range p.addresses {
			content, err := p.lake.ReadRange(t.Context(), p.key, address.Offset, address.Length)
			must(t, err)
			got := bytes.Contains(content, sampleContent(sample))
			want := slices.Contains([]int{liveFirst, publishedAndWithdrawn, liveSecond}, sample)
			if got != want {
				t.Errorf("sample %d: got present = %t, want %t", sample, got, want)
			}
		}
	})
}

func TestErasedSamplesAreNotReportedAsUnusedAgain(t *testing.T) {
	forEachPartlyUsedPack(t, func(t *testing.T, p partlyUsedPack) {
		p.eraseUnused(t)

		p.checkNothingIsUnused(t, 2)
	})
}

func TestTheGapsOfADamagedCompressedPackAreStillFound(t *testing.T) {
	p := writePartlyUsedPack(t, compacting(openLake(t)))
	writeFile(t, localPath(p.lake, p.key), "damaged")

	got, err := p.lake.UnusedRanges(t.Context(), p.referrers, 1, false /* includeUnusedPacks */)

	if want := []loop.Address{p.addresses[droppedByMerge], p.addresses[secondCopy]}; !slices.Equal(got["loop"], want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}
