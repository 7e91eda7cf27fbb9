package importing

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"image"
	"image/png"
	"io/fs"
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
// likeness gate. They have no labels or factors, and are named by their paths. If the folder has more than
// neighbours.MaxReal, a fixed random subset is used.
type Images struct {
	dir   string
	paths []string
	// Digest identifies the paths and contents.
	Digest loop.Digest
	// Skipped has an error for each image file that cannot be read.
	Skipped []string
	// Ignored lists the other files that are not hidden, and links to folders.
	Ignored []string
}

const (
	// storedSide limits the width and height of an uploaded image, in pixels. It suffices for common encoders, too.
	storedSide = 256
	// maxSourcePixels admits the photographs of any phone, and bounds the memory for a file with a false header.
	maxSourcePixels = 1 << 28
)

// FindImages lists the images of a folder without decoding their pixels. It returns a *loop.Error if there are too few.
func FindImages(ctx context.Context, dir string) (*Images, error) {
	var found []string
	m, seen, hasher := &Images{dir: dir}, map[loop.Digest]bool{}, sha256.New()
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return fmt.Errorf("read %s: %w", dir, err)
		case path != "." && strings.HasPrefix(entry.Name(), "."):
			if entry.IsDir() {
				return fs.SkipDir
			}
		case !entry.IsDir() && slices.Contains([]string{".png", ".jpg", ".jpeg", ".webp", ".tif", ".tiff", ".bmp"}, strings.ToLower(filepath.Ext(path))):
			found = append(found, path)
		case !entry.IsDir():
			m.Ignored = append(m.Ignored, path)
		}
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	// Sorting by a hash of the path is a repeatable shuffle, so the first MaxReal images are the fixed random subset.
	slices.SortFunc(found, func(a, b string) int {
		x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
		return bytes.Compare(x[:], y[:])
	})
	for _, path := range found {
		if len(m.paths) == neighbours.MaxReal || ctx.Err() != nil {
			break
		}
		content, _, err := m.read(path)
		if digest := loop.Digest(sha256.Sum256(content)); err != nil {
			m.Skipped = append(m.Skipped, fmt.Sprintf("%s: %v", path, err))
		} else if !seen[digest] {
			seen[digest], m.paths = true, append(m.paths, path)
			fmt.Fprintf(hasher, "%q %s\n", path, digest)
		}
	}
	if m.Digest = loop.Digest(hasher.Sum(nil)); ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return m, m.checkCount(len(m.paths))
}

// Len is the number of images.
func (m *Images) Len() int { return len(m.paths) }

func (m *Images) checkCount(n int) error {
	if n >= neighbours.MinReal {
		return nil
	}
	problem := fmt.Sprintf("at least %d distinct images are needed, but it has %d", neighbours.MinReal, n)
	if len(m.Skipped) > 0 {
		problem += fmt.Sprintf(", and %d that cannot be read, such as %s", len(m.Skipped), humanize.Printable(m.Skipped[0]))
	}
	if len(m.Ignored) > 0 {
		problem += fmt.Sprintf("; %d other files or links to folders are ignored, such as %s", len(m.Ignored), humanize.Printable(m.Ignored[0]))
	}
	return &loop.Error{Field: m.dir, Problem: problem, Remedy: "add real images; a few hundred work best"}
}

// read returns a file and its header.
func (m *Images) read(path string) (content []byte, file *imagefile.File, err error) {
	name := filepath.Join(m.dir, filepath.FromSlash(path))
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, nil, fs.ErrInvalid
	}
	if content, err = os.ReadFile(name); err != nil {
		return nil, nil, err
	}
	file, err = imagefile.Open(content, maxSourcePixels)
	return content, file, err
}

// convert returns an image as an upright PNG of at most storedSide pixels per side.
func (m *Images) convert(path string) ([]byte, error) {
	content, file, err := m.read(path)
	if err != nil {
		return nil, err
	}
	img, err := imagefile.Decode(content, maxSourcePixels)
	unchanged := file.Format == "png" && max(file.Width, file.Height) <= storedSide && file.Orientation == 1 && len(content) < 1<<20
	if err != nil || unchanged {
		return content, err
	}
	srcRect := img.Bounds()
	longer := max(srcRect.Dx(), srcRect.Dy(), storedSide)
	dstRect := image.Rect(0, 0, max(1, srcRect.Dx()*storedSide/longer), max(1, srcRect.Dy()*storedSide/longer))
	// Convert even a small image: a decoded JPEG would be encoded with 16 bits, which previews stretch.
	var small draw.Image = image.NewRGBA(dstRect)
	switch img.(type) {
	case *image.Gray16, *image.RGBA64, *image.NRGBA64: // sensors often use only the low bits
		small = image.NewRGBA64(dstRect)
	}
	draw.BiLinear.Scale(small, dstRect, img, srcRect, draw.Src, nil)
	var out bytes.Buffer
	err = png.Encode(&out, imagefile.Upright(small, content))
	return out.Bytes(), err
}

// Open converts the images into temporary files, and calls progress, concurrently, after each. Those that fail to
// decode are added to Skipped. The caller closes the source.
func (m *Images) Open(ctx context.Context, progress func()) (_ *Source, err error) {
	s := &Source{name: m.dir}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	if s.tempDir, err = os.MkdirTemp("", "hone-images-"); err != nil {
		return nil, err
	}
	if s.root, err = os.OpenRoot(s.tempDir); err != nil {
		return nil, err
	}
	problems, file := make([]error, len(m.paths)), func(i int) string { return strconv.Itoa(i) + ".png" }
	var group errgroup.Group
	group.SetLimit(min(4, runtime.GOMAXPROCS(0))) // a decoded photograph may take 200 MB
	for i, path := range m.paths {
		group.Go(func() error {
			defer progress()
			if ctx.Err() != nil {
				return ctx.Err()
			}
			var content []byte
			if content, problems[i] = m.convert(path); problems[i] != nil {
				return nil
			}
			return s.root.WriteFile(file(i), content, 0o600)
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	var examples []*labelledExample
	for i, path := range m.paths {
		if problems[i] != nil {
			m.Skipped = append(m.Skipped, fmt.Sprintf("%s: %v", path, problems[i]))
			continue
		}
		if !api.ValidExample(path) {
			path = strconv.QuoteToASCII(path)
		}
		examples = append(examples, &labelledExample{id: path, location: path, files: []folder.File{{Path: file(i), Ext: "image.png"}}})
	}
	s.examples = func(yield func(*labelledExample, error) bool) {
		for _, x := range examples {
			if !yield(x, nil) {
				return
			}
		}
	}
	return s, m.checkCount(len(examples))
}
