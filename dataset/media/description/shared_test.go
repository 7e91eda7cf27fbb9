package description

import (
	"reflect"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

func TestRemoteViewsReadOnlyTheSamplesThatTheServerHasNotDescribed(t *testing.T) {
	const count, described = 30, 25
	for name, c := range map[string]struct {
		bits      int
		alter     func(exported []byte) []byte
		wantReads int64
	}{
		"8 bits, of which 8 samples give the white level": {8, nil, 8 + count - described},
		"12 bits, whose white level needs all samples":    {12, nil, count + count - described},
		"descriptions of another size are not used":       {8, func(b []byte) []byte { return append(b, 0) }, 8 + count},
	} {
		s := &store{t: t}
		samples := lists.Tabulate(count, func(int) Sample { return s.sample(16, c.bits) })
		byDigest := map[loop.Digest]Sample{}
		for _, sample := range samples {
			byDigest[sample.Digest] = sample
		}
		want := viewsOf(t, new(Describer), Listed(samples), framing)

		server := new(Describer)
		viewsOf(t, server, Listed(samples[count-described:]), framing)
		remote := Remote{
			Read: func(digests []loop.Digest) Set {
				return Listed(lists.Map(digests, func(d loop.Digest) Sample { return byDigest[d] }))
			},
			Exported: func(digests []loop.Digest, method string) map[loop.Digest][]byte {
				exported := map[loop.Digest][]byte{}
				for _, digest := range digests {
					exported[digest] = server.Export(digest, method)
					if c.alter != nil {
						exported[digest] = c.alter(exported[digest])
					}
				}
				return exported
			},
		}

		s.reads.Store(0)
		digests := lists.Map(samples, func(s Sample) loop.Digest { return s.Digest })
		got, err := new(Describer).RemoteViews(t.Context(), remote, digests, framing)
		if err != nil || !reflect.DeepEqual(got, want) || s.reads.Load() != c.wantReads {
			t.Errorf("%s: %v after %d reads; want the same views after %d", name, err, s.reads.Load(), c.wantReads)
		}
	}
}

// C35: nothing is exported after an erasure.
func TestOnlyCachedViewsOfTheSameMethodAreExported(t *testing.T) {
	sample := (&store{t: t}).sample(16, 8)
	server := new(Describer)
	viewsOf(t, server, Listed([]Sample{sample}), framing)

	for method, want := range map[string]bool{
		"views1/16/0": true, "views2/16/0": false, "views1/8/0": false, "views1/32/0": false, "views1/16/4095": false,
	} {
		if got := server.Export(sample.Digest, method) != nil; got != want {
			t.Errorf("%s is exported: %t", method, got)
		}
	}

	server.Forget()
	if server.Export(sample.Digest, "views1/16/0") != nil {
		t.Error("forgotten views are exported")
	}
}
