package lake

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"hone/dataset/lake/laketest"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

// testPack is the input of PutSamples.
type testPack struct {
	samples [][]byte
	digests []loop.Digest
}

// randomPack returns samples that have one member of random bytes for each size.
func randomPack(t testing.TB, samples int, sizes ...int) (p testPack) {
	t.Helper()
	random := rand.NewChaCha8([32]byte{})
	for i := range samples {
		var members []loop.Member
		for number, size := range sizes {
			content := make([]byte, size)
			_, _ = random.Read(content)
			members = append(members, loop.Member{Ext: fmt.Sprint("m", number), Bytes: content})
		}

		entries, digest, err := sample.AppendSample(nil, loop.Name{Round: 1, Index: uint64(i)}.Key(), members)
		must(t, err)
		p.samples = append(p.samples, entries)
		p.digests = append(p.digests, digest)
	}
	return p
}

func (p testPack) tar() []byte { return sample.AppendEnd(slices.Concat(p.samples...)) }

func (p testPack) put(t testing.TB, l *Lake) loop.Object {
	t.Helper()
	object, err := l.PutSamples(t.Context(), 1, p.samples, p.digests)
	must(t, err)
	return object
}

func (p testPack) address(key string, sample int) loop.Address {
	length := int64(len(p.samples[sample]))
	return loop.Address{Key: key, Offset: int64(sample) * length, Length: length}
}

func compacting(l *Lake) *Lake {
	l.SetCompactPacks(true)
	return l
}

// compactPacks returns a pack of each compact form, by its extension.
func compactPacks(t testing.TB) map[string]testPack {
	return map[string]testPack{"tar.zst": randomPack(t, 512, 200, 30), "samples.tar": randomPack(t, 5, 20_000, 30)}
}

// C25
func TestAPackIsCompactOnlyIfThatIsAllowedAndCompressedOnlyIfThatHalvesIt(t *testing.T) {
	twice := randomPack(t, 1, 20_000)
	twice = testPack{slices.Repeat(twice.samples, 2), slices.Repeat(twice.digests, 2)}
	for name, c := range map[string]struct {
		lake *Lake
		pack testPack
		want string
	}{
		"not allowed":            {openLake(t), randomPack(t, 50, 64), "tar"},
		"tiny samples":           {compacting(openLake(t)), randomPack(t, 50, 64), "tar.zst"},
		"one tiny sample":        {compacting(openLake(t)), randomPack(t, 1, 64), "tar.zst"},
		"incompressible samples": {compacting(openLake(t)), randomPack(t, 50, 4000), "samples.tar"},
		"large samples":          {compacting(openLake(t)), randomPack(t, 2, 100_000), "samples.tar"},
		"one key twice":          {compacting(openLake(t)), twice, "tar"},
	} {
		object := c.pack.put(t, c.lake)

		size, err := c.lake.Size(t.Context(), object.Key)
		if _, ext, _ := strings.Cut(object.Key, "."); ext != c.want {
			t.Errorf("%s: got the key %s, want the extension %s", name, object.Key, c.want)
		}
		if want := int64(len(c.pack.tar())); object.Bytes != want || size != want {
			t.Errorf("%s: got the sizes %d and %d (%v), want %d", name, object.Bytes, size, err, want)
		}
	}
}

func TestAnyZstdDecoderReadsACompressedPack(t *testing.T) {
	l := compacting(openLake(t))
	pack := randomPack(t, 512, 64)
	stored := readFile(t, localPath(l, pack.put(t, l).Key))

	decoder, err := zstd.NewReader(bytes.NewReader(stored))
	must(t, err)
	defer decoder.Close()
	got, err := io.ReadAll(decoder)

	if err != nil || !bytes.Equal(got, pack.tar()) {
		t.Errorf("got %d bytes (%v), want the tar", len(got), err)
	}
	if perSample := len(stored) / 512; perSample > 64+40 {
		t.Errorf("a sample of 64 random bytes takes %d bytes", perSample)
	}
}

func TestEveryRangeOfACompactPackIsThatOfItsTar(t *testing.T) {
	l := compacting(openLake(t))
	for ext, pack := range compactPacks(t) {
		key := pack.put(t, l).Key
		archive := pack.tar()
		bounds := []int{0, 1, packFrameBytes - 1, packFrameBytes, packFrameBytes + 1, 5 * packFrameBytes, len(archive) - 1, len(archive)}
		for i, from := range bounds {
			for _, to := range bounds[i:] {
				got, err := l.ReadRange(t.Context(), key, int64(from), int64(to-from))
				if err != nil || !bytes.Equal(got, archive[from:to]) {
					t.Errorf("%s: bytes %d to %d differ (%v)", ext, from, to, err)
				}
			}
		}

		checkRejected(t, "reading beyond the end", errorOf(l.ReadRange(t.Context(), key, 1, int64(len(archive)))))
		checkRejected(t, "reading before the start", errorOf(l.ReadRange(t.Context(), key, -1, 1)))
	}
}

// C16
func TestVerificationDetectsAnyChangeOfAPackThatIsNamedByItsSamples(t *testing.T) {
	pack := randomPack(t, 2, 600, 3)
	digest, _ := samplePackDigest(pack.samples, pack.digests)
	archive := pack.tar()
	must(t, verifySamplePack(bytes.NewReader(archive), digest))

	changed := map[string][]byte{
		"a further byte":    append(slices.Clone(archive), 0),
		"two further ends":  sample.AppendEnd(sample.AppendEnd(slices.Clone(archive))),
		"a missing sample":  sample.AppendEnd(slices.Clone(pack.samples[0])),
		"a repeated sample": slices.Concat(pack.samples[0], archive),
		"another order":     sample.AppendEnd(slices.Concat(pack.samples[1], pack.samples[0])),
	}
	for i := range archive {
		flipped := slices.Clone(archive)
		flipped[i] ^= 1
		changed[fmt.Sprint("a bit of byte ", i)] = flipped
		changed[fmt.Sprint("a cut at ", i)] = archive[:i]
	}

	for name, content := range changed {
		checkErrorIs(t, name, verifySamplePack(bytes.NewReader(content), digest), ErrCorrupt)
	}
}

func TestDamageToACompressedPackNeverGivesWrongBytes(t *testing.T) {
	pack := randomPack(t, 40, 8)
	archive := pack.tar()
	stored, _ := compressTar([][]byte{archive}, false /* onlyIfHalved */)

	for bit := range 8 * len(stored) {
		damaged := slices.Clone(stored)
		damaged[bit/8] ^= 1 << (bit % 8)
		read := func(offset, length int64) ([]byte, error) {
			offset, length = resolveRange(offset, min(length, 100), int64(len(damaged))) // so that frames are read too
			return damaged[offset:][:length], nil
		}
		table, err := readSeekTable(read, packFrameBytes, maxTable)
		if err != nil {
			continue
		}

		for offset := 0; offset < len(archive); offset += packFrameBytes {
			got, err := table.decompress(sliceReader(damaged), int64(offset), 1024)
			if err == nil && !bytes.Equal(got, archive[offset:][:1024]) {
				t.Fatalf("bit %d changes the bytes at %d", bit, offset)
			}
		}
	}
}

func sliceReader(b []byte) rangeReader {
	return func(offset, length int64) ([]byte, error) {
		if offset+length > int64(len(b)) {
			return nil, io.ErrUnexpectedEOF
		}
		return b[offset:][:length], nil
	}
}

// C35
func TestErasingFromACompactPackLeavesTheOtherSamplesInPlace(t *testing.T) {
	l := compacting(openLake(t))
	for ext, pack := range compactPacks(t) {
		key := pack.put(t, l).Key

		erased, err := l.Erase(t.Context(), 2, key, []loop.Address{pack.address(key, 3)})

		must(t, err)
		if isCompressedPack(erased.Key) != isCompressedPack(key) {
			t.Errorf("%s became %s", key, erased.Key)
		}
		for i, entries := range pack.samples {
			at := pack.address(key, i)
			got, err := l.ReadRange(t.Context(), erased.Key, at.Offset, at.Length)
			isKept := bytes.Equal(got, entries)
			if err != nil || isKept == (i == 3) || (!isKept && len(bytes.Trim(got[tarBlock:], "\x00")) > 0) {
				t.Errorf("%s: sample %d is kept: %t (%v)", ext, i, isKept, err)
			}
		}
	}
}

func TestAnErasureWritesAPlainPackUnlessCompactPacksAreChosen(t *testing.T) {
	l := compacting(openLake(t))
	pack := randomPack(t, 5, 64)
	compressed := pack.put(t, l).Key
	l.SetCompactPacks(false)

	erased, err := l.Erase(t.Context(), 2, compressed, []loop.Address{pack.address(compressed, 0)})

	must(t, err)
	file := readFile(t, localPath(l, erased.Key))
	at := pack.address(compressed, 3)
	if !isCompressedPack(compressed) || isCompressedPack(erased.Key) || erased.Digest != sha256.Sum256(file) {
		t.Fatalf("%s became %s", compressed, erased.Key)
	}
	if !bytes.Equal(file[at.Offset:at.Offset+at.Length], pack.samples[3]) {
		t.Error("a sample is not at its offset in the file")
	}
}

func TestADamagedCompactPackIsNotRewritten(t *testing.T) {
	l := compacting(openLake(t))
	for ext, pack := range compactPacks(t) {
		key := pack.put(t, l).Key
		flipBit(t, localPath(l, key), 1000)

		checkErrorIs(t, ext, errorOf(l.Erase(t.Context(), 2, key, []loop.Address{pack.address(key, 3)})), ErrCorrupt)
	}
}

func TestAnotherNodeReadsCompactPacksFromABucket(t *testing.T) {
	long.Medium(t)
	bucketURL, dir := laketest.Bucket(t)
	writer := compacting(openNode(t, bucketURL))
	packs := compactPacks(t)
	packs["a short tar.zst"] = randomPack(t, 5, 64)

	for name, pack := range packs {
		key := pack.put(t, writer).Key
		reader := openNode(t, bucketURL)
		for i, entries := range pack.samples {
			at := pack.address(key, i)
			got, err := reader.ReadRange(t.Context(), key, at.Offset, at.Length)
			if err != nil || !bytes.Equal(got, entries) {
				t.Fatalf("%s: sample %d differs (%v)", name, i, err)
			}
			if _, err := os.Stat(localPath(reader, key)); i == 0 && err == nil {
				t.Errorf("%s: one read has downloaded the pack", name)
			}
		}
		if _, err := openNode(t, bucketURL).Erase(t.Context(), 2, key, nil); err != nil {
			t.Errorf("%s: %v", name, err)
		}

		flipBit(t, dir+"/"+key, 100)
		checkErrorIs(t, name, errorOf(openNode(t, bucketURL).Erase(t.Context(), 2, key, nil)), ErrCorrupt)
	}
}

// BenchmarkPacks compares the compact forms with plain packs, without waiting for the disk.
func BenchmarkPacks(b *testing.B) {
	for name, pack := range map[string]testPack{"tiny": randomPack(b, 512, 32), "image": randomPack(b, 50, 400_000)} {
		for form, l := range map[string]*Lake{"plain": openUnsynced(b), "compact": compacting(openUnsynced(b))} {
			key := pack.put(b, l).Key
			samples := float64(len(pack.samples))
			b.Run(name+"/put/"+form, func(b *testing.B) {
				for b.Loop() {
					pack.put(b, l)
				}
				b.ReportMetric(float64(b.Elapsed())/float64(b.N)/samples, "ns/sample")
				b.ReportMetric(float64(len(readFile(b, localPath(l, key))))/samples, "B/sample")
			})
			b.Run(name+"/read/"+form, func(b *testing.B) {
				for b.Loop() {
					at := pack.address(key, rand.IntN(len(pack.samples)))
					must(b, errorOf(l.ReadRange(b.Context(), key, at.Offset, at.Length)))
				}
			})
		}
	}
}
