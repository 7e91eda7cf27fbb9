package photos

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"sync"

	"hone/api"
	"hone/coordinator/gate"
	"hone/dataset/files/importing"
	"hone/dataset/files/importing/folder"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/runner/userdata/erased"
)

// maxSensorBits is the greatest depth that cameras commonly store in the low bits of a 16-bit image.
const maxSensorBits = 14

// labelFile matches the files that [FindObjects] may read, so they are not reported as ignored.
var labelFile = regexp.MustCompile(`(?i)\.(json|xml|txt|csv|ya?ml|names)$`)

// Images is a dataset or a folder of real images.
type Images struct {
	// Dataset is NAME@VERSION, or the NAME under which Folder is imported.
	Dataset string
	Folder  *importing.Images
	// option is the flag or key that has named the images, for errors.
	option string
}

// Find resolves the value of an option, and creates nothing. A folder's dataset is named after its content, so that
// repeating the command finds both the dataset and the campaign again.
func Find(ctx context.Context, s Session, option, value, space string) (Images, error) {
	defer activity.Begin("Reading the real images")()

	info, err := os.Stat(value)
	switch {
	case err == nil && info.IsDir():
		images, err := importing.FindImages(ctx, value, s.Masks, s.Classes...)
		if err != nil {
			return Images{}, err
		}
		_, ignored, _ := folder.MaskPatterns{Files: s.Masks.Files}.Select(images.Ignored) // FindImages has checked the patterns
		ignored = slices.DeleteFunc(ignored, labelFile.MatchString)
		if n := len(ignored); n > 0 {
			s.Notef(
				"Warning: only JPEG, PNG, WebP, TIFF and BMP files are used, without thumbnails and links to folders; ignoring %s: %s.",
				humanize.Count(n, "file"), firstFew(ignored))
		}
		return folderImages(option, space, images), nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return Images{}, err
	case err == nil && importing.Conversion(value) != "":
		return Images{}, invalid.Errorf(option, "%q is a file, and not a folder of images", value).
			WithRemedy("%s", importing.Conversion(value))
	}

	// The value names no folder, so it must name a dataset.
	if name, version, err := gate.SplitDataset(value); err == nil {
		if d, err := s.Client.Dataset(ctx, name, version); !errors.Is(err, loop.ErrNotFound) {
			return Images{Dataset: humanize.Versioned(d.Name, d.Version)}, err
		}
	}
	return Images{}, invalid.Errorf(option, "%q is neither a folder nor a dataset", value).
		WithRemedy("name a folder with at least %d images", neighbours.MinReal)
}

// folderImages names a folder's dataset. An erasure looks for reduced copies only if a dataset has this prefix.
func folderImages(option, space string, images *importing.Images) Images {
	return Images{fmt.Sprintf("like-%.40s-%x", space, images.Digest[:5]), images, option}
}

// firstFew lists up to five items.
func firstFew(items []string) string {
	if len(items) > 5 {
		items = append(items[:5:5], "...") // the capacity of 5 makes append copy
	}
	return humanize.Printable(humanize.List(items))
}

// Import imports a folder into a space, unless an earlier command has.
func (m *Images) Import(ctx context.Context, s Session, space string) error {
	images := m.Folder
	if images == nil {
		return nil
	}

	// The folder is imported only if its dataset does not exist. If it does, err is nil and there is nothing to do.
	existing, err := s.Client.Dataset(ctx, m.Dataset, 0) // 0 is the latest version
	switch {
	case err == nil && existing.Erased != nil:
		return loop.Conflict(m.option, "this folder was imported as %s, and images of it were erased since; "+
			"remove those from the folder, or name that dataset to use the others", existing.Name)
	case !errors.Is(err, loop.ErrNotFound):
		return err
	}

	if err := erased.Refuse(ctx, s.Client, m.option, images.Files); err != nil {
		return err
	}

	// Open prepares the images concurrently, and calls back after each.
	var mu sync.Mutex
	setProgress, stopProgress := s.Progress("real images prepared", int64(images.Len()))
	done := int64(0)
	source, err := images.Open(ctx, func() {
		mu.Lock()
		defer mu.Unlock()
		done++
		setProgress(done)
	})
	stopProgress()
	if err != nil {
		return err
	}
	defer source.Close()

	if n := len(images.Skipped); n > 0 {
		s.Notef("Warning: skipped %s that cannot be read: %s.",
			humanize.Count(n, "image"), firstFew(images.Skipped))
	}
	if images.UsedBits > 0 && images.UsedBits <= maxSensorBits {
		s.Notef("The 16-bit images use only %d bits, so %d counts as white.",
			images.UsedBits, imagefile.WhiteFor(1<<images.UsedBits-1))
	}

	options := api.Import{
		Space:  space,
		Split:  sample.Evaluation.String(),
		Origin: string(evidence.Real),
	}
	imported, err := s.Import(m.Dataset, options, source)
	if err == nil {
		s.Notef("Imported %s real images as %s.", humanize.Thousands(imported.Dataset.Samples), m.Dataset)
	}
	return err
}
