package importing

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"image"
	"image/png"
	"io/fs"
	"math/bits"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/image/draw"
	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/cli/importing/folder"
	"hone/internal/humanize"
	"hone/internal/imagefile"
	"hone/internal/quality/neighbours"
	"hone/loop"
)

// Images are the distinct JPEG, PNG, WebP, TIFF and BMP files below a folder, which serve as the reference of the
// likeness gate: the real images that samples are compared with. They have no labels or factors, and are named by their
// paths. If the folder has more than neighbours.MaxReal images, or more than maxStoredPixels, a fixed random subset is
// used.
type Images struct {
	dir   string
	paths []string
	// Digest identifies the paths and contents.
	Digest loop.Digest
	// Skipped has an error for each image file that cannot be read.
	Skipped []string
	// Ignored lists the other files that are not hidden, and links to folders.
	Ignored []string
	// UsedBits is the number of bits that the brightest value of any 16-bit image needs, or 0 if there is none. Open
	// sets it.
	UsedBits int
}

const (
	// storedSide limits the width and height of an uploaded image, in pixels. Smaller images keep every pixel, so that
	// tiles of them can be compared with samples.
	storedSide = 1024
	// maxStoredPixels limits all uploaded images together. It admits 250 photographs of 1024 x 768.
	maxStoredPixels = neighbours.MaxReal * 256 * 256
	// maxSourcePixels admits the photographs of any phone, and bounds the memory for a file with a false header.
	maxSourcePixels = 1 << 28
)

var imageExtensions = []string{".png", ".jpg", ".jpeg", ".jpe", ".jfif", ".webp", ".tif", ".tiff", ".bmp"}

// FindImages lists the images of a folder without decoding their pixels. It returns a *loop.Error if there are too few.
func FindImages(ctx context.Context, dir string) (*Images, error) {
	var found []string
	images := &Images{dir: dir}
	seen := map[loop.Digest]bool{}
	hasher := sha256.New()
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return fmt.Errorf("read %s: %w", dir, err)
		case path != "." && strings.HasPrefix(entry.Name(), "."):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case !entry.IsDir() && slices.Contains(imageExtensions, strings.ToLower(filepath.Ext(path))):
			found = append(found, path)
		case !entry.IsDir():
			images.Ignored = append(images.Ignored, path)
		}
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}

	// Sorting by a hash of the path is a repeatable shuffle, so the first MaxReal images are the fixed random subset.
	slices.SortFunc(found, func(a, b string) int {
		x := sha256.Sum256([]byte(a))
		y := sha256.Sum256([]byte(b))
		return bytes.Compare(x[:], y[:])
	})

	pixels := 0
	for _, path := range found {
		if len(seen) == neighbours.MaxReal || ctx.Err() != nil {
			break
		}

		content, file, err := images.read(path)
		if err != nil {
			images.Skipped = append(images.Skipped, fmt.Sprintf("%s: %v", path, err))
			continue
		}

		digest := loop.Digest(sha256.Sum256(content))
		if seen[digest] {
			continue
		}
		seen[digest] = true

		// The digest names existing datasets and campaigns, so it must not depend on the limit of pixels.
		fmt.Fprintf(hasher, "%q %s\n", path, digest)

		size := storedSize(image.Pt(file.Width, file.Height))
		pixels += size.X * size.Y
		if pixels <= maxStoredPixels {
			images.paths = append(images.paths, path)
		}
	}

	images.Digest = loop.Digest(hasher.Sum(nil))
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return images, images.checkCount(len(images.paths))
}

// Len is the number of images.
func (m *Images) Len() int { return len(m.paths) }

// checkCount returns an error if n usable images are too few for the likeness gate.
func (m *Images) checkCount(n int) error {
	if n >= neighbours.MinReal {
		return nil
	}

	problem := fmt.Sprintf("at least %d distinct images are needed, but it has %d", neighbours.MinReal, n)
	if len(m.Skipped) > 0 {
		problem += fmt.Sprintf(", and %d that cannot be read, such as %s",
			len(m.Skipped), humanize.Printable(m.Skipped[0]))
	}
	if len(m.Ignored) > 0 {
		problem += fmt.Sprintf("; %d other files or links to folders are ignored, such as %s",
			len(m.Ignored), humanize.Printable(m.Ignored[0]))
	}
	return &loop.Error{Field: m.dir, Problem: problem, Remedy: "add real images; a few hundred work best"}
}

// read returns a file and its header.
func (m *Images) read(path string) (content []byte, file *imagefile.File, err error) {
	name := filepath.Join(m.dir, filepath.FromSlash(path))
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, nil, fs.ErrInvalid
	}
	content, err = os.ReadFile(name)
	if err != nil {
		return nil, nil, err
	}
	file, err = imagefile.Open(content, maxSourcePixels)
	return content, file, err
}

// storedSize scales a size down to at most storedSide pixels per side.
func storedSize(size image.Point) image.Point {
	longer := max(size.X, size.Y, storedSide)
	return image.Pt(max(1, size.X*storedSide/longer), max(1, size.Y*storedSide/longer))
}

// convert returns an image as an upright PNG of its storedSize. usedBits is 0 unless the image has 16 bits.
func (m *Images) convert(path string) (_ []byte, usedBits int, _ error) {
	content, file, err := m.read(path)
	if err != nil {
		return nil, 0, err
	}
	img, err := imagefile.Decode(content, maxSourcePixels)
	if err != nil {
		return nil, 0, err
	}

	// Copy the image even if its size stays the same. Package png would encode a decoded JPEG with 16 bits per value,
	// and previews stretch the contrast of such images.
	bounds := image.Rectangle{Max: storedSize(img.Bounds().Size())}
	var stored draw.Image
	switch img.(type) {
	case *image.Gray16, *image.RGBA64, *image.NRGBA64: // sensors often use only the low bits
		stored = image.NewRGBA64(bounds)
	default:
		stored = image.NewRGBA(bounds)
	}

	sameSize := bounds.Size() == img.Bounds().Size()
	if sameSize {
		draw.Draw(stored, bounds, img, img.Bounds().Min, draw.Src)
	} else {
		draw.BiLinear.Scale(stored, bounds, img, img.Bounds(), draw.Src, nil)
	}
	_, brightest, _ := imagefile.ValueRange(stored) // 0 for an 8-bit image
	usedBits = bits.Len(uint(brightest))

	// A PNG below 1 MiB that is upright (EXIF orientation 1) is stored as it is.
	if file.Format == "png" && sameSize && file.Orientation == 1 && len(content) < 1<<20 {
		return content, usedBits, nil
	}

	var out bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestSpeed}
	err = encoder.Encode(&out, imagefile.Upright(stored, content))
	return out.Bytes(), usedBits, err
}

// Open converts the images into temporary files, and calls progress, concurrently, after each. Those that fail to
// decode are added to Skipped. The caller closes the source.
func (m *Images) Open(ctx context.Context, progress func()) (_ *Source, err error) {
	source := &Source{name: m.dir}
	defer func() {
		if err != nil {
			source.Close()
		}
	}()

	source.tempDir, err = os.MkdirTemp("", "hone-images-")
	if err != nil {
		return nil, err
	}
	source.root, err = os.OpenRoot(source.tempDir)
	if err != nil {
		return nil, err
	}

	// An image that fails to decode is only recorded in problems. A failure to write ends the conversion.
	problems := make([]error, len(m.paths))
	tempName := func(i int) string { return strconv.Itoa(i) + ".png" }
	usedBits := make([]int, len(m.paths))

	var group errgroup.Group
	group.SetLimit(min(4, runtime.GOMAXPROCS(0))) // a decoded photograph may take 200 MB
	for i, path := range m.paths {
		group.Go(func() error {
			defer progress()
			if ctx.Err() != nil {
				return ctx.Err()
			}

			var content []byte
			content, usedBits[i], problems[i] = m.convert(path)
			if problems[i] != nil {
				return nil
			}
			return source.root.WriteFile(tempName(i), content, 0o600)
		})
	}

	if err := group.Wait(); err != nil {
		return nil, err
	}
	m.UsedBits = slices.Max(usedBits)

	// Each converted image is an example, which is named by its original path.
	var examples []*labelledExample
	for i, path := range m.paths {
		if problems[i] != nil {
			m.Skipped = append(m.Skipped, fmt.Sprintf("%s: %v", path, problems[i]))
			continue
		}
		if !api.ValidExample(path) {
			path = strconv.QuoteToASCII(path)
		}

		examples = append(examples, &labelledExample{
			id:       path,
			location: path,
			files:    []folder.File{{Path: tempName(i), Ext: "image.png"}},
		})
	}

	source.examples = func(yield func(*labelledExample, error) bool) {
		for _, example := range examples {
			if !yield(example, nil) {
				return
			}
		}
	}
	return source, m.checkCount(len(examples))
}
