package lake

import (
	"math/rand/v2"
	"slices"
	"testing"

	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

// C26: each row is that of the requested version, although its bases may have other attempts of the sample.
func TestRowsAreFoundByNameThroughAChainOfDeltas(t *testing.T) {
	long.Medium(t)
	l := openUnsynced(t)
	random := rand.New(rand.NewPCG(1, 2))
	var latest version

	for round := 1; round <= 4; round++ {
		latest = writeNextVersion(t, l, latest, entriesAfterRound(random, latest.entries, round))

		for _, step := range []int{1, 7, 100, 701, len(latest.entries) - 1} {
			for first := range min(step, 40) {
				names, want := everyNthRow(latest.entries[first:], step)
				got, err := l.Rows(t.Context(), latest.manifest.Key, names)
				if err != nil || !slices.Equal(got, want) {
					t.Fatalf("version %d, rows from %d in steps of %d: got other rows (%v)", round, first, step, err)
				}
			}
		}
	}
}

// entriesAfterRound removes some of the previous samples, regenerates a few, and adds those of a round.
func entriesAfterRound(random *rand.Rand, previous []entry, round int) []entry {
	entries := slices.DeleteFunc(slices.Clone(previous), func(entry) bool { return random.IntN(round*round) == 5 })
	for i := range entries {
		if random.IntN(100) == 0 {
			entries[i].row.Name.Attempt++
		}
	}

	address := loop.Address{Key: packKey(0), Length: 1024}
	for i := range 3000 / round / round {
		entries = append(entries, entry{manifestRow(sample.Train, round, i/1000, uint64(i%1000)), address})
	}
	return entries
}

// everyNthRow returns some rows, and their names without the attempt.
func everyNthRow(entries []entry, n int) (names []loop.Name, rows []loop.ManifestRow) {
	for i := 0; i < len(entries); i += n {
		name := entries[i].row.Name
		name.Attempt = 0
		names = append(names, name)
		rows = append(rows, entries[i].row)
	}
	return names, rows
}

func TestARowThatAVersionLacksIsReportedAsCorruption(t *testing.T) {
	l := openUnsynced(t)
	random := rand.New(rand.NewPCG(1, 2))
	var latest version
	for round := 1; round <= 4; round++ {
		latest = writeNextVersion(t, l, latest, entriesAfterRound(random, latest.entries, round))
	}

	_, err := l.Rows(t.Context(), latest.manifest.Key, []loop.Name{{Round: 9}})

	checkErrorIs(t, "find a row of round 9", err, ErrCorrupt)
}
