package checks

import (
	"context"
	"crypto/sha256"
	"image"
	"os"
	"slices"

	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/project"
)

// This file finds copies of test images that were resized or compressed again.

const (
	// An image is a copy of a test image if it is this much nearer to that than the other test images are. Up to
	// suspectRatio, it may also be another image from a fixed camera.
	maxCopyRatio = 0.1
	suspectRatio = 0.45
	// minTestSide is the size below which different images, such as digits, may be nearly equal. A copy may have half of it.
	minTestSide = 64
	// copyPixels limits the pixels of each side that are searched for such copies.
	copyPixels = 500e6
)

// testRecords has the test images that are large enough for that search.
type testRecords struct {
	neighbours.Records
	paths []string
	// digest identifies their contents, in order.
	digest loop.Digest
}

// nearest is the result of one image's search.
type nearest struct {
	Tests loop.Digest
	// Position is that of the nearest test image. Ratio is [neighbours.Records.CopyRatio], or 1 for a flat image.
	Position int
	Ratio    float64
}

func (c *imageCache) readRecords(ctx context.Context, paths []string) *testRecords {
	tests := new(testRecords)
	hash := sha256.New()
	addRecord := func(path string, known *facts) {
		if known.Record == nil {
			known.Record, known.Size = recordOf(path)
		}
	}
	c.eachImage(ctx, paths, minTestSide, addRecord, func(path string, content loop.Digest, known facts) {
		if known.Record != nil && tests.Add(known.Record) {
			tests.paths = append(tests.paths, path)
			hash.Write(content[:])
		}
	})
	tests.digest = loop.Digest(hash.Sum(nil))
	return tests
}

// findCopies describes the images that are nearly equal to one of the tests.
func (c *imageCache) findCopies(ctx context.Context, tests *testRecords, images []string) (copies, suspects []string) {
	if tests.Len() == 0 {
		return nil, nil
	}

	search := func(path string, known *facts) {
		if known.Nearest != nil && known.Nearest.Tests == tests.digest {
			return
		}
		var record *neighbours.Record
		record, known.Size = recordOf(path)
		known.Nearest = &nearest{Tests: tests.digest, Ratio: 1}
		if record != nil && min(known.Size.X, known.Size.Y) >= minTestSide/2 {
			known.Nearest.Position = tests.Search(record)[0].Position
			known.Nearest.Ratio = tests.CopyRatio(record)
		}
	}
	c.eachImage(ctx, images, minTestSide/2, search, func(path string, _ loop.Digest, known facts) {
		pair := path + " is nearly the same as " + tests.paths[known.Nearest.Position]
		if known.Nearest.Ratio < maxCopyRatio {
			copies = append(copies, pair)
		} else if known.Nearest.Ratio < suspectRatio {
			suspects = append(suspects, pair)
		}
	})
	slices.Sort(copies)
	slices.Sort(suspects)
	return copies, suspects
}

// eachImage completes the facts of the first images, which must include the size, and visits those of at least minSide.
// Cached images count towards copyPixels too, so that each night reaches the same verdict.
func (c *imageCache) eachImage(
	ctx context.Context, paths []string, minSide int, complete func(string, *facts), visit func(string, loop.Digest, facts),
) {
	pixels := 0
	for _, path := range lists.Filter(paths, project.IsImageFile) {
		if pixels > copyPixels || ctx.Err() != nil {
			break
		}
		content, ok := c.contentOf(path)
		if !ok {
			continue
		}
		known := c.update(content, func(known *facts) { complete(path, known) })
		if min(known.Size.X, known.Size.Y) >= minSide {
			pixels += known.Size.X * known.Size.Y
			visit(path, content, known)
		}
	}
}

// recordOf returns nil for a flat or an unreadable image. The size of the latter is zero.
func recordOf(path string) (_ *neighbours.Record, size image.Point) {
	content, _ := os.ReadFile(path) // an unreadable file is no copy
	img, err := imagefile.Decode(content, imagefile.MaxPhotographPixels)
	if err != nil {
		return nil, size
	}
	return neighbours.NewRecord(imagefile.Upright(img, content), neighbours.RecordSide(img)), img.Bounds().Size()
}
