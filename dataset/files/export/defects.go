package export

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"io"
	"math"
	"math/rand/v2"
	"os"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/imagefile/fastpng"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// This file finds the defects that a campaign without gates lets through: truncated images and identical samples.

// SpotCheck downloads samples until it reaches either limit.
const (
	spotSamples = 500
	spotBytes   = 64 << 20
)

var imageSeed = maphash.MakeSeed()

// brokenImages counts the samples that have a truncated or unreadable image, and describes the first.
type brokenImages struct {
	Samples int64  `json:"samples"`
	First   string `json:"first"`
}

func (b *brokenImages) add(other brokenImages) {
	b.Samples += other.Samples
	b.First = cmp.Or(b.First, other.First)
}

// findBroken checks the files of a sample whose names declare an image.
func findBroken(key string, members []loop.Member) brokenImages {
	for _, m := range members {
		if !isImage(m) {
			continue
		}
		if err := imagefile.Damage(m.Bytes); err != nil {
			return brokenImages{Samples: 1, First: fmt.Sprintf("%s.%s %v", key, m.Ext, err)}
		}
	}
	return brokenImages{}
}

// imageHash returns a hash of a sample's image, or of all its images if none is the main one, or else 0. It leaves out
// the metadata, into which renderers write the time or the seed.
func imageHash(members []loop.Member) uint64 {
	images := lists.Filter(members, isImage)
	if main, ok := annotation.MainImage(members); ok {
		images = []loop.Member{main}
	}
	if len(images) == 0 {
		return 0
	}

	var hash maphash.Hash
	hash.SetSeed(imageSeed)
	for _, m := range images {
		content := m.Bytes
		if file, err := fastpng.Parse(content, math.MaxInt64); err == nil {
			file.HashPixels(&hash)
			continue
		}
		if stripped := imagefile.StripJPEG(content); stripped != nil {
			content = stripped
		}
		_, _ = hash.Write(content) // it never fails
	}
	return hash.Sum64()
}

// isImage reports whether a file's name declares an image.
func isImage(m loop.Member) bool { return imagefile.HasExtension(m.Ext) }

// defects summarises a version's samples in constant memory.
type defects struct {
	broken brokenImages
	// Images are counted separately, because a label with a seed or an ID makes every sample distinct.
	samples, images distinctCounter
}

func (d *defects) addDigest(digest loop.Digest) { d.samples.add(binary.LittleEndian.Uint64(digest[:])) }

func (d *defects) addImage(hash uint64) {
	if hash != 0 {
		d.images.add(hash)
	}
}

// addManifest adds the digest of each row that is not erased, and passes the row to visit.
func (d *defects) addManifest(manifest io.Reader, erased map[int64]bool, visit func(int64, api.ManifestRow)) error {
	number := int64(0)
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return err
		}
		if !erased[number] {
			d.addDigest(row.Digest)
			visit(number, row)
		}
		number++
	}
	return nil
}

// warnings describes the defects. checked is the number of samples that findBroken has seen.
func (d *defects) warnings(dataset string, checked int64) (warnings []string) {
	if d.broken.Samples > 0 {
		warnings = append(warnings, fmt.Sprintf("Images are truncated or unreadable in %s of %s checked samples of %s: "+
			"%s. Have the generator close each file before it ends; the gate blank rejects such an image.",
			humanize.Thousands(d.broken.Samples), humanize.Thousands(checked), dataset,
			humanize.Printable(d.broken.First)))
	}

	counter := &d.samples
	noun := "samples"
	if !counter.hasMostlyCopies() {
		counter = &d.images
		noun = "images"
	}
	if counter.hasMostlyCopies() {
		distinct := humanize.Thousands(counter.distinct())
		if counter.level > 0 {
			distinct = "about " + distinct
		}
		warnings = append(warnings, fmt.Sprintf("Most %s of %s are identical to others: %s distinct among %s. "+
			"Check that the generator uses its seed and factors; the gate duplicates rejects copies.",
			noun, dataset, distinct, humanize.Thousands(counter.total)))
	}
	return warnings
}

// noteDefects warns of the defects of a complete export, including the shards of earlier runs.
func (e *Export) noteDefects() error {
	if e.defects.samples.total == 0 { // the export was only verified, so its rows were not listed
		manifest, err := os.Open(e.target.metadataPath(manifestFile))
		if err != nil {
			return err
		}
		defer manifest.Close()
		if err := e.defects.addManifest(manifest, e.leftOut, func(int64, api.ManifestRow) {}); err != nil {
			return err
		}
	}

	for _, shard := range e.target.shards {
		e.defects.broken.add(shard.Broken)
	}
	for _, warning := range e.defects.warnings(e.target.head.Dataset, e.samples()) {
		e.progress.Note("Warning: %s", warning)
	}
	return nil
}

// warnOfDefects warns of the defects of a folder's samples, unless an earlier version has had as many kinds.
func (f *Folder) warnOfDefects(dataset string, keys []string) {
	var d defects
	for _, key := range keys {
		sample := f.samples[key]
		d.addDigest(sample.digest)
		d.addImage(sample.imageHash)
		d.broken.add(sample.broken)
	}

	warnings := d.warnings(dataset, int64(len(keys)))
	if len(warnings) > f.warnedDefects {
		f.warnedDefects = len(warnings)
		for _, warning := range warnings {
			f.Warn(warning)
		}
	}
}

// SpotCheck returns the warnings of an export for a version that is not exported. It compares the digests of all
// samples, and reads the images of a random subset.
func SpotCheck(ctx context.Context, client *api.Client, dataset api.Dataset) ([]string, error) {
	manifest, err := client.OpenManifest(ctx, dataset.Name, dataset.Version)
	if err != nil {
		return nil, err
	}
	defer manifest.Close()

	// Reservoir sampling, which also shuffles the chosen rows.
	var d defects
	numbers := make([]int64, spotSamples)
	rows := make([]api.ManifestRow, spotSamples)
	random := rand.New(rand.NewPCG(1, 1))
	err = d.addManifest(manifest, dataset.Erased.Rows(), func(number int64, row api.ManifestRow) {
		at := random.Int64N(d.samples.total)
		if last := d.samples.total - 1; last < spotSamples {
			numbers[last] = numbers[at]
			rows[last] = rows[at]
		}
		if at < spotSamples {
			numbers[at] = number
			rows[at] = row
		}
	})
	if err != nil {
		return nil, err
	}

	name := humanize.Versioned(dataset.Name, dataset.Version)
	rows = rows[:min(d.samples.total, spotSamples)]
	digests := lists.Map(rows, func(r api.ManifestRow) loop.Digest { return r.Digest })
	var checked, size int64
	for sample, err := range Download(ctx, client, name, numbers[:len(digests)], digests) {
		if err != nil {
			return nil, err
		}
		d.broken.add(findBroken(keyOf(&rows[checked]), sample.Members))
		d.addImage(imageHash(sample.Members))
		checked++
		size += lists.SumOf(sample.Members, func(m loop.Member) int64 { return int64(len(m.Bytes)) })
		if size >= spotBytes {
			break
		}
	}
	return d.warnings(name, checked), nil
}
