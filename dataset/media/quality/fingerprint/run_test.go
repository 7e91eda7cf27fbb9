package fingerprint

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop/sample"
)

// randomEntries returns entries with distinct names. Of every ten, about one is a near duplicate of an earlier entry, one
// has an earlier digest or content, and one has no hash.
func randomEntries(seed uint64, n int) []Entry {
	random := rand.New(rand.NewPCG(seed, 0))
	entries := make([]Entry, n)
	for i := range entries {
		e := &entries[i]
		e.Name = sample.Name{Domain: sample.Train, Round: 1 + i/1000, Component: i % 7, Index: uint64(i), Attempt: i % 3}
		e.Content = random.Uint64()
		binary.BigEndian.PutUint64(e.Digest[:], random.Uint64())
		e.Hash = Hash{random.Uint64(), random.Uint64(), random.Uint64(), random.Uint64()}
		e.Tone = Tone{9, 9, 9, 9}
		e.Near = true
		e.Distance = 20

		earlier := &entries[random.IntN(i+1)]
		switch random.IntN(20) {
		case 0, 1:
			e.Hash = earlier.Hash
			for range random.IntN(26) {
				e.Hash[random.IntN(4)] ^= 1 << random.IntN(64)
			}
		case 2:
			e.Digest = earlier.Digest
		case 3:
			e.Content = earlier.Content
		case 4, 5:
			e.Near = false
		}
	}
	return entries
}

func encodeRun(t testing.TB, entries []Entry) []byte {
	t.Helper()
	var file bytes.Buffer
	if err := WriteRun(&file, entries); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func noneWithdrawn(sample.Name) bool { return false }

// decideBatch checks entries against the runs in files.
func decideBatch(entries []Entry, withdrawn func(sample.Name) bool, files ...[]byte) (fresh []Entry, duplicates []Duplicate, _ error) {
	batch := NewBatch(slices.Clone(entries), 0, withdrawn)
	for _, file := range files {
		run, err := OpenRun(bytes.NewReader(file))
		if err == nil {
			err = batch.Search(run)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	fresh, _ = batch.Decide(func(d Duplicate) { duplicates = append(duplicates, d) })
	return fresh, duplicates, nil
}

// duplicatesInBatches checks entries in batches of a size, with one run for each.
func duplicatesInBatches(t *testing.T, entries []Entry, size int) (names []sample.Name) {
	t.Helper()
	var files [][]byte
	for batch := range slices.Chunk(entries, size) {
		fresh, duplicates, err := decideBatch(batch, noneWithdrawn, files...)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range duplicates {
			names = append(names, d.Name)
		}
		files = append(files, encodeRun(t, fresh))
	}
	return names
}

// Small batches bisect the runs' pages, and large ones load whole tables.
func TestBatchesRejectWhatComparingAllPairsRejectsC28(t *testing.T) {
	entries := randomEntries(1, 2*directoryQueries+2000)
	var kept []*Entry
	var want []sample.Name
	for i := range entries {
		e := &entries[i]
		if slices.ContainsFunc(kept, func(k *Entry) bool { return e.Content == k.Content || e.Matches(&k.Fingerprint) }) {
			want = append(want, e.Name)
		} else {
			kept = append(kept, e)
		}
	}
	if len(want) < len(entries)/10 {
		t.Fatalf("only %d duplicates", len(want))
	}

	for _, size := range []int{3000, len(entries) / 2, len(entries)} {
		if got := duplicatesInBatches(t, entries, size); !slices.Equal(got, want) {
			t.Errorf("batches of %d reject %d entries, want %d", size, len(got), len(want))
		}
	}
}

func TestACollapsedBatchKeepsOnlyItsFirstEntry(t *testing.T) {
	entries := randomEntries(2, 5000)
	for i := range entries {
		entries[i].Fingerprint = Fingerprint{Digest: Digest{byte(i), byte(i >> 8)}, Near: true, Hash: Hash{1, 2, 3, 1 << (i % 64)}, Distance: 20}
	}

	fresh, _, err := decideBatch(entries, noneWithdrawn)
	if err != nil || len(fresh) != 1 || fresh[0].Name != entries[0].Name {
		t.Errorf("%d entries are kept, %v", len(fresh), err)
	}
}

// All entries share the first word of the hash, and so one bucket of each table.
func TestADenseClusterIsSearchedAroundTheQuery(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 0))
	kept := make([]Entry, 8*reachAmong(0).own)
	for i := range kept {
		kept[i].Name.Index = uint64(i)
		kept[i].Fingerprint = Fingerprint{Near: true, Hash: Hash{7, random.Uint64(), random.Uint64(), random.Uint64()}, Distance: 20}
		binary.BigEndian.PutUint64(kept[i].Digest[:], random.Uint64())
	}

	copies := slices.Clone(kept[:200])
	for i := range copies {
		copies[i].Name.Round = 2
		copies[i].Digest[0]++
		copies[i].Hash[1+i%3] ^= 1 << (i % 64)
	}

	_, duplicates, err := decideBatch(copies, noneWithdrawn, encodeRun(t, kept))
	if err != nil || len(duplicates) != len(copies) {
		t.Errorf("%d of %d copies are found, %v", len(duplicates), len(copies), err)
	}
}

func TestAnEntryMatchesNeitherItselfNorAWithdrawnOne(t *testing.T) {
	entry := func(index uint64, content byte) Entry {
		return Entry{Fingerprint: Fingerprint{Digest: Digest{content}}, Name: sample.Name{Index: index}}
	}
	stored := encodeRun(t, []Entry{entry(1, 'a'), entry(2, 'b')})
	isWithdrawn := func(name sample.Name) bool { return name.Index == 2 }

	fresh, duplicates, err := decideBatch([]Entry{entry(1, 'a'), entry(3, 'a'), entry(4, 'b')}, isWithdrawn, stored)
	if err != nil || !slices.Equal(fresh, []Entry{entry(4, 'b')}) {
		t.Errorf("fresh entries are %+v, %v", fresh, err)
	}
	if len(duplicates) != 1 || duplicates[0].Name.Index != 3 || duplicates[0].Kept.Index != 1 {
		t.Errorf("duplicates are %+v", duplicates)
	}
}

func TestARunHasItsEntriesAndTheGoldenBytes(t *testing.T) {
	entries := randomEntries(4, 700)
	file := encodeRun(t, entries)
	const golden = "bc3f0966d858a29e11bd3599be3f050df76b37be23112955d9f503595d015987"
	if got := fmt.Sprintf("%x", sha256.Sum256(file)); got != golden {
		t.Errorf("the run has the digest %s", got)
	}

	run, err := OpenRun(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	for i := range entries {
		entries[i].Distance = 0
	}
	if got, err := run.AppendEntries(nil); err != nil || !slices.Equal(got, entries) {
		t.Errorf("the run has other entries, %v", err)
	}
}

func TestDamageToARunIsReported(t *testing.T) {
	entries := randomEntries(5, 300)
	file := encodeRun(t, entries)
	for at := 0; at < len(file); at += 997 {
		flipped := slices.Clone(file)
		flipped[at] ^= 4
		for _, damaged := range [][]byte{flipped, file[:at]} {
			if _, _, err := decideBatch(entries, noneWithdrawn, damaged); !errors.Is(err, ErrDamagedRun) {
				t.Fatalf("damage at byte %d gives %v", at, err)
			}
		}
	}
}

type countingReader struct {
	*bytes.Reader
	read int
}

func (r *countingReader) ReadAt(b []byte, offset int64) (int, error) {
	r.read += len(b)
	return r.Reader.ReadAt(b, offset)
}

func TestOneEntryReadsLittleOfARun(t *testing.T) {
	entries := randomEntries(6, 100_000)
	file := &countingReader{Reader: bytes.NewReader(encodeRun(t, entries[1:]))}
	run, err := OpenRun(file)
	if err == nil {
		err = NewBatch(entries[:1], 0, noneWithdrawn).Search(run)
	}
	if err != nil || file.read > int(file.Size())/10 {
		t.Errorf("%d of %d bytes were read, %v", file.read, file.Size(), err)
	}
}

func BenchmarkFullRun(b *testing.B) {
	entries := randomEntries(7, MaxRun)
	file := encodeRun(b, entries)
	queries := randomEntries(8, MaxRun)
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			encodeRun(b, entries)
		}
	})
	for _, size := range []int{1, 100, directoryQueries - 1, directoryQueries, MaxRun} {
		batch := NewBatch(queries[:size], 0, noneWithdrawn)
		b.Run(fmt.Sprint("search ", size), func(b *testing.B) {
			for b.Loop() {
				run, err := OpenRun(bytes.NewReader(file))
				if err := errors.Join(err, batch.Search(run)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
