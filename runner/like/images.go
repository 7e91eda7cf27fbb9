package like

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/dataio/importing"
	"hone/gate"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/media/imagefile"
	"hone/media/quality/neighbours"
)

// maxSensorBits is the greatest depth that cameras commonly store in the low bits of a 16-bit image.
const maxSensorBits = 14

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
func Find(c *cli.Context, option, value, space string) (Images, error) {
	info, err := os.Stat(value)
	switch {
	case err == nil && info.IsDir():
		images, err := importing.FindImages(c.Context, value)
		if err != nil {
			return Images{}, err
		}
		if n := len(images.Ignored); n > 0 {
			cmdutil.Notef(c,
				"Warning: only JPEG, PNG, WebP, TIFF and BMP files are used, without thumbnails and links to folders; ignoring %s: %s.",
				cmdutil.CountNoun(n, "file"), firstFew(images.Ignored))
		}
		return Images{fmt.Sprintf("like-%.40s-%x", space, images.Digest[:5]), images, option}, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return Images{}, err
	case err == nil && importing.Conversion(value) != "":
		return Images{}, invalid.Errorf(option, "%q is a file, and not a folder of images", value).
			WithRemedy("%s", importing.Conversion(value))
	}

	// The value names no folder, so it must name a dataset.
	if name, version, err := gate.SplitDataset(value); err == nil {
		if d, err := cmdutil.NewClient(c).Dataset(c.Context, name, version); !errors.Is(err, loop.ErrNotFound) {
			return Images{Dataset: humanize.Versioned(d.Name, d.Version)}, err
		}
	}
	return Images{}, invalid.Errorf(option, "%q is neither a folder nor a dataset", value).
		WithRemedy("name a folder with at least %d images", neighbours.MinReal)
}

// firstFew lists up to five items.
func firstFew(items []string) string {
	if len(items) > 5 {
		items = append(items[:5:5], "...") // the capacity of 5 makes append copy
	}
	return humanize.Printable(humanize.List(items))
}

// Import imports a folder into a space, unless an earlier command has.
func (m *Images) Import(c *cli.Context, space string) error {
	images := m.Folder
	if images == nil {
		return nil
	}

	// The folder is imported only if its dataset does not exist. If it does, err is nil and there is nothing to do.
	existing, err := cmdutil.RetryingClient(c).Dataset(c.Context, m.Dataset, 0) // 0 is the latest version
	switch {
	case err == nil && existing.Erased != nil:
		return loop.Conflict(m.option, "this folder was imported as %s, and images of it were erased since; "+
			"remove those from the folder, or name that dataset to use the others", existing.Name)
	case !errors.Is(err, loop.ErrNotFound):
		return err
	}

	// Open prepares the images concurrently, and calls back after each.
	var mu sync.Mutex
	bar := cmdutil.NewProgressBar(c.App.ErrWriter, "real images prepared", int64(images.Len()))
	done := int64(0)
	source, err := images.Open(c.Context, func() {
		mu.Lock()
		defer mu.Unlock()
		done++
		bar.Set(done)
	})
	bar.Close()
	if err != nil {
		return err
	}
	defer source.Close()

	if n := len(images.Skipped); n > 0 {
		cmdutil.Notef(c, "Warning: skipped %s that cannot be read: %s.",
			cmdutil.CountNoun(n, "image"), firstFew(images.Skipped))
	}
	if images.UsedBits > 0 && images.UsedBits <= maxSensorBits {
		cmdutil.Notef(c, "The 16-bit images use only %d bits, so %d counts as white.",
			images.UsedBits, imagefile.WhiteFor(1<<images.UsedBits-1))
	}

	client, progress := cmdutil.OperationClient(c)
	job, err := importing.Begin(c.Context, client, m.Dataset, api.Import{
		Space:  space,
		Split:  loop.Evaluation.String(),
		Origin: string(loop.Real),
	})
	if err != nil {
		return err
	}

	imported, err := cmdutil.RunImport(c, job, source, progress)
	if err == nil {
		cmdutil.Notef(c, "Imported %s real images as %s.", humanize.Thousands(imported.Dataset.Samples), m.Dataset)
	}
	return err
}
