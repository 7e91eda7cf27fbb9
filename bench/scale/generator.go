package scale

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"

	"hone/bench/testbed"
	"hone/gpuworker"
	"hone/loop"
	"hone/loop/sample"
)

// In the campaign's first scaleRounds, the first attempt at one index in a thousand is a planted copy. The first
// indices never are, so that steps can name them.
const (
	plantedEvery = 1000
	plantedIndex = 50
)

// hexGenerator makes samples of 64 hexadecimal digits. A planted copy repeats an earlier sample of the first round, a
// different one for each round and index, so the duplicates gate must reject every one.
type hexGenerator struct{}

func (hexGenerator) Describe() loop.Generator { return testbed.Generator }

func (hexGenerator) Make(_ context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	for _, s := range work.Samples {
		seed := s.Seed
		if s.Name.Index%plantedEvery == plantedIndex && s.Name.Attempt == 0 && s.Name.Round <= scaleRounds {
			original := loop.Name{Domain: sample.Train, Round: 1, Index: s.Name.Index - uint64(s.Name.Round)}
			seed = sample.SampleSeed(scaleSeed, original)
		}

		var random rand.PCG
		random.Seed(seed, seed)
		var content [32]byte
		for i := 0; i < len(content); i += 8 {
			binary.BigEndian.PutUint64(content[i:], random.Uint64())
		}

		err := emit(s.Name.Index, []loop.Member{{Ext: "text.txt", Bytes: hex.AppendEncode(nil, content[:])}})
		if err != nil {
			return err
		}
	}
	return nil
}
