package datacmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/cmdutil"
	"hone/cli/export"
	"hone/cli/importing"
	"hone/cli/results"
	"hone/gate"
	"hone/internal/humanize"
	"hone/internal/imagefile"
	"hone/internal/invalid"
	"hone/internal/quality/neighbours"
	"hone/loop"
	"hone/server/report"
)

// maxSensorBits is the greatest depth that cameras commonly store in the low bits of a 16-bit image.
const maxSensorBits = 14

// realImages is the dataset or folder of real images that --like names.
type realImages struct {
	// dataset is NAME@VERSION, or the NAME under which folder is imported.
	dataset string
	folder  *importing.Images
}

// findRealImages resolves --like, and creates nothing. A folder's dataset is named after its content, so that repeating
// the command finds both the dataset and the campaign again.
func findRealImages(c *cli.Context, space *loop.Space) (realImages, error) {
	like := c.String("like")
	info, err := os.Stat(like)
	switch {
	case err == nil && info.IsDir():
		images, err := importing.FindImages(c.Context, like)
		if err != nil {
			return realImages{}, err
		}
		if n := len(images.Ignored); n > 0 {
			cmdutil.Notef(c,
				"Warning: only JPEG, PNG, WebP, TIFF and BMP files are used, without thumbnails and links to folders; ignoring %s: %s.",
				cmdutil.CountNoun(n, "file"), firstFew(images.Ignored))
		}
		return realImages{fmt.Sprintf("like-%.40s-%x", space.Name, images.Digest[:5]), images}, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return realImages{}, err
	}

	// The value names no folder, so it must name a dataset.
	if name, version, err := gate.SplitDataset(like); err == nil {
		if d, err := cmdutil.NewClient(c).Dataset(c.Context, name, version); !errors.Is(err, loop.ErrNotFound) {
			return realImages{dataset: humanize.Versioned(d.Name, d.Version)}, err
		}
	}
	return realImages{}, invalid.Errorf("--like", "%q is neither a folder nor a dataset", like).
		WithRemedy("name a folder with at least %d images", neighbours.MinReal)
}

// firstFew lists up to five items.
func firstFew(items []string) string {
	if len(items) > 5 {
		items = append(items[:5:5], "...") // the capacity of 5 makes append copy
	}
	return humanize.Printable(humanize.List(items))
}

// importReal imports the folder of --like for a new campaign, unless an earlier run has. exportDir is the value of
// --to.
func (m *makeRun) importReal(c *cli.Context, exportDir string) error {
	images := m.real.folder
	if images == nil {
		return nil
	}

	if exportDir != "" && export.Exists(exportDir) {
		return loop.Conflict("--to",
			"%s holds another campaign's samples; other options, or any change to the images, make a new campaign, so choose another directory, or remove both it and %[1]s.about",
			exportDir)
	}

	// The folder is imported only if its dataset does not exist. If it does, err is nil and there is nothing to do.
	existing, err := m.client.Dataset(c.Context, m.real.dataset, 0) // 0 is the latest version
	switch {
	case err == nil && existing.Erased != nil:
		return loop.Conflict("--like",
			"this folder was imported as %s, and images of it were erased since; remove those from the folder, or pass --like %[1]s to use the others",
			existing.Name)
	case !errors.Is(err, loop.ErrNotFound):
		return err
	}

	// Open prepares the images concurrently, and calls back after each.
	var mu sync.Mutex
	bar := cmdutil.NewProgressBar(m.stderr, "real images prepared", int64(images.Len()))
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
		m.notef("Warning: skipped %s that cannot be read: %s.", cmdutil.CountNoun(n, "image"), firstFew(images.Skipped))
	}
	if images.UsedBits > 0 && images.UsedBits <= maxSensorBits {
		m.notef("The 16-bit images use only %d bits, so %d counts as white.",
			images.UsedBits, imagefile.WhiteFor(1<<images.UsedBits-1))
	}

	client, progress := cmdutil.OperationClient(c)
	job, err := importing.Begin(c.Context, client, m.real.dataset, api.Import{
		Space:  m.space,
		Split:  loop.Evaluation.String(),
		Origin: string(loop.Real),
	})
	if err != nil {
		return err
	}

	imported, err := runImport(c, job, source, progress)
	if err == nil {
		m.notef("Imported %s real images as %s.", humanize.Thousands(imported.Dataset.Samples), m.real.dataset)
	}
	return err
}

// saveResults measures the effect of the tilt, which shifts a campaign towards the scenarios whose samples score well.
// It writes the report and the fitted space into dir. A file that cannot be written is only a warning, since the
// samples are complete.
func (m *makeRun) saveResults(ctx context.Context, dir string) error {
	figures, err := report.Gather(ctx, m.client, report.Options{Campaign: m.out.Campaign, Now: time.Now()})
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	m.out.Tilt = figures.GateTilt

	path := filepath.Join(dir, "report.html")
	err = os.MkdirAll(dir, 0o755)
	if err == nil {
		err = report.Save(path, figures)
	}
	if err != nil {
		m.notef("Warning: the report was not written: %v.", err)
	} else {
		m.out.Report = path
	}

	m.out.FittedSpace, err = results.SaveSpace(ctx, m.client, m.out.Campaign, dir)
	if err != nil {
		m.notef("Warning: the fitted space was not written: %v.", err)
	}
	return ctx.Err()
}
