package importing

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"image"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"hone/api"
	"hone/dataset/files/importing/folder"
	"hone/dataset/files/realdata"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/mediareader"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// Images are the distinct JPEG, PNG, WebP, TIFF and BMP files below a folder, which serve as the reference of the
// likeness gate: the real images that samples are compared with. They have no labels or factors, and are named by their
// paths. If the folder has more than neighbours.MaxReal images, or more than maxStoredPixels, a fixed random subset is
// used. In a folder of clips, DICOM files or volumes, the images are their previews.
type Images struct {
	dir   string
	paths []string
	// boxes has the file boxes.json of each path. It is nil except in [Labelled].
	boxes map[string][]byte
	// masks has the patterns of the files that are not among them.
	masks folder.MaskPatterns
	// leftOut counts the image files that are not among them.
	leftOut folder.Omissions
	// Digest identifies the paths and contents.
	Digest loop.Digest
	// Skipped has an error for each image file that cannot be read.
	Skipped []string
	// Ignored lists the other files that [folder.Walk] visits, links to folders, and folders of thumbnails.
	Ignored []string
	// UsedBits is the number of bits that the brightest value of any 16-bit image needs, or 0 if there is none. Open
	// sets it.
	UsedBits int
}

// maxStoredPixels limits all uploaded images together. It admits 250 photographs of 1024 x 768.
const maxStoredPixels = neighbours.MaxReal * 256 * 256

// isPhotograph excludes GIFs, whose 256 colours would make a poor reference.
func isPhotograph(file string) bool {
	return imagefile.HasExtension(file) && folder.Type(file) != "gif"
}

// thumbnailFolder matches the start of a path up to a folder in which a gallery keeps small copies. Unlike a system
// folder, such a folder is reported, and hone import reads it: its name may be that of a class.
var thumbnailFolder = regexp.MustCompile(`(?i)^(.*?/)??_?thumb(nail)?s/`)

// FindImages lists the images of a folder without decoding their pixels. It returns a *loop.Error if there are too few.
// A folder with the name of one of the classes has no thumbnails. The patterns leave out masks.
func FindImages(ctx context.Context, dir string, masks folder.MaskPatterns, classes ...string) (*Images, error) {
	var found []string
	images := &Images{dir: dir, masks: masks}
	seen := map[loop.Digest]bool{}
	hasher := sha256.New()
	err := folder.Walk(os.DirFS(dir), func(path string) error {
		switch thumbnails := thumbnailFolder.FindString(path); {
		case thumbnails != "" && !slices.Contains(classes, filepath.Base(thumbnails)):
			images.Ignored = lists.AppendUnique(images.Ignored, thumbnails+" (thumbnails)")
		case isPhotograph(path):
			found = append(found, path)
		default:
			images.Ignored = append(images.Ignored, path)
		}
		return ctx.Err()
	})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", dir, err)
	}

	if len(found) < neighbours.MinReal {
		found = append(found, images.takeMediaFiles()...)
	}

	declared, photographs, err := masks.Select(found)
	if err != nil {
		return nil, err
	}
	isSelected := lists.Set(slices.Concat(declared, photographs))
	images.leftOut.Add("masks", declared...)
	images.leftOut.Add("images that neither pattern under masks matches",
		lists.Filter(found, func(path string) bool { return !isSelected[path] })...)
	found = photographs
	shuffle(found)

	const overLimit = "images beyond the random subset that is compared"
	pixels := 0
	for _, path := range found {
		if len(seen) == neighbours.MaxReal || ctx.Err() != nil {
			images.leftOut.Add(overLimit, path)
			continue
		}

		content, file, err := images.read(ctx, path)
		if _, isSetupError := errors.AsType[*loop.Error](err); isSetupError {
			return nil, err
		} else if err != nil {
			images.Skipped = append(images.Skipped, fmt.Sprintf("%s: %v", path, err))
			images.leftOut.Add("images that cannot be read", path)
			continue
		}

		digest := loop.Digest(sha256.Sum256(content))
		if seen[digest] {
			images.leftOut.Add("copies", path)
			continue
		}
		seen[digest] = true

		// The digest names existing datasets and campaigns, so it must not depend on the limit of pixels.
		fmt.Fprintf(hasher, "%q %s\n", path, digest)

		size := imagefile.ReducedSize(image.Pt(file.Width, file.Height))
		pixels += size.X * size.Y
		if pixels <= maxStoredPixels {
			images.paths = append(images.paths, path)
		} else {
			images.leftOut.Add(overLimit, path)
		}
	}

	images.Digest = loop.Digest(hasher.Sum(nil))
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return images, images.checkCount(len(images.paths))
}

// shuffle sorts paths by their hashes, so that the first are a fixed random subset.
func shuffle(paths []string) {
	slices.SortFunc(paths, func(a, b string) int {
		x := sha256.Sum256([]byte(a))
		y := sha256.Sum256([]byte(b))
		return bytes.Compare(x[:], y[:])
	})
}

// Summary counts the images, and those that are left out.
func (m *Images) Summary() string {
	return humanize.Count(m.Len(), "image") + " without labels" + humanize.Optional(". Left out: %s", m.leftOut.String())
}

// SuspectMasks returns a warning if some of the images look like masks, and otherwise "".
func (m *Images) SuspectMasks() string {
	if m.masks.Images != "" || m.boxes != nil { // the user has named the images
		return ""
	}
	_, sentence := realdata.SuspectMasks(os.DirFS(m.dir), m.dir, slices.Sorted(slices.Values(m.paths)), m.masks)
	return humanize.Optional("%s They now count as photographs.", sentence)
}

// Len is the number of images.
func (m *Images) Len() int { return len(m.paths) }

// Paths returns the images' paths within the folder, in a fixed random order.
func (m *Images) Paths() []string { return m.paths }

// Files returns where the images are.
func (m *Images) Files() []string {
	return lists.Map(m.paths, func(path string) string { return filepath.Join(m.dir, path) })
}

// checkCount returns an error if n usable images are too few for the likeness gate.
func (m *Images) checkCount(n int) error {
	if n >= neighbours.MinReal || (m.boxes != nil && n > 0) {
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

	remedy := "add real images; a few hundred work best"
	for _, path := range m.Ignored {
		if conversion := Conversion(filepath.Join(m.dir, path)); conversion != "" {
			remedy = conversion
			break
		}
	}
	return &loop.Error{Field: m.dir, Problem: problem, Remedy: remedy}
}

// Conversion says how to turn a video, or the photographs of a format that Hone does not read, into JPEG files. It
// returns "" for any other file.
func Conversion(path string) string {
	dir := humanize.ShellQuote(filepath.Dir(path))
	extension := filepath.Ext(path)
	switch strings.ToLower(extension) {
	case ".heic", ".heif", ".avif", ".jxl", ".gif":
		return fmt.Sprintf("convert them with ImageMagick: mogrify -auto-orient -format jpg %s/*%s", dir, extension)
	case ".mp4", ".m4v", ".mov", ".avi", ".mkv", ".webm", ".mpg", ".mpeg", ".mts", ".wmv":
		return fmt.Sprintf("extract a frame for each second into a folder, and name that: "+
			"mkdir frames && ffmpeg -i %s -vf fps=1 -q:v 2 frames/%%05d.jpg", humanize.ShellQuote(path))
	}
	return ""
}

// takeMediaFiles moves the clips, DICOM files and volumes out of Ignored and returns them, if they are enough.
func (m *Images) takeMediaFiles() []string {
	files := lists.Filter(m.Ignored, func(path string) bool {
		isMedia := mediafile.KindOf(loop.Member{Ext: path}) != "" || mediafile.IsDICOM(os.DirFS(m.dir), path)
		return isMedia && !mediafile.IsLabel(filepath.Base(path)) && !imagefile.HasExtension(path)
	})
	if len(files) < neighbours.MinReal {
		return nil
	}

	isTaken := lists.Set(files)
	m.Ignored = slices.DeleteFunc(m.Ignored, func(path string) bool { return isTaken[path] })
	return files
}

// previewOf returns the image that stands in for such a file. A *loop.Error means that no file of its kind can be read.
func previewOf(ctx context.Context, file loop.Member) ([]byte, error) {
	r, err := mediareader.Preview(ctx, file, 0)
	switch {
	case errors.Is(err, mediareader.ErrUnsupported):
		return nil, err
	case err != nil:
		return nil, &loop.Error{Problem: err.Error()}
	case r.Preview == nil:
		return nil, errors.New(cmp.Or(r.Problem, "has no picture"))
	}
	return r.Preview, nil
}

// read returns a file, or its preview, and the header of that.
func (m *Images) read(ctx context.Context, path string) (content []byte, file *imagefile.File, err error) {
	activity.CountFile()
	name := filepath.Join(m.dir, filepath.FromSlash(path))
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil, nil, fs.ErrInvalid
	}
	content, err = os.ReadFile(name)
	if err == nil && !imagefile.HasExtension(path) {
		content, err = previewOf(ctx, loop.Member{Ext: filepath.Base(path), Bytes: content})
	}
	if err != nil {
		return nil, nil, err
	}
	file, err = imagefile.Open(content, imagefile.MaxPhotographPixels)
	return content, file, err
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
	converted := make([]folder.File, len(m.paths))
	usedBits := make([]int, len(m.paths))

	var group errgroup.Group
	group.SetLimit(min(4, runtime.GOMAXPROCS(0))) // a decoded photograph may take 200 MB
	for i, path := range m.paths {
		group.Go(func() error {
			defer progress()
			if ctx.Err() != nil {
				return ctx.Err()
			}

			var stored loop.Member
			content, _, problem := m.read(ctx, path)
			if problem == nil {
				stored, usedBits[i], problem = imagefile.Reduce(content)
			}
			problems[i] = problem
			if problem != nil {
				return nil //nolint:nilerr // the image is skipped
			}

			converted[i] = folder.File{Path: strconv.Itoa(i) + filepath.Ext(stored.Ext), Ext: stored.Ext}
			return source.root.WriteFile(converted[i].Path, stored.Bytes, 0o600)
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

		var labels []loop.Member
		if boxes := m.boxes[path]; boxes != nil {
			labels = []loop.Member{{Ext: "boxes.json", Bytes: boxes}}
		}
		if !imagefile.HasExtension(path) { // the path of a scan often has the patient's name
			path = fmt.Sprintf("preview-%d", i+1)
		} else if !api.ValidExample(path) {
			path = strconv.QuoteToASCII(path)
		}

		examples = append(examples, &labelledExample{
			id:       path,
			location: path,
			files:    []folder.File{converted[i]},
			listed:   labels,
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
