package labelcmd

import (
	"context"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/queuename"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/labelling"
	media "hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/loop"
	"hone/server/report"
)

// The requests for the versions of an imported dataset form a queue, which the server returns like one request.

// isQueue reports whether a request stands for a whole queue.
func isQueue(r *api.LabelRequest) bool { return r.Name == queuename.Of(r.Dataset) }

// isQueued reports whether a request is a queue, or part of one.
func isQueued(r *api.LabelRequest) bool { return r.Version != 0 || isQueue(r) }

// withQueues replaces the requests of each queue by one entry with their totals.
func withQueues(requests []api.LabelRequest) (merged []api.LabelRequest) {
	for _, r := range requests {
		if r.Version == 0 {
			merged = append(merged, r)
			continue
		}

		name := queuename.Of(r.Dataset)
		i := slices.IndexFunc(merged, func(m api.LabelRequest) bool { return m.Space == r.Space && m.Name == name })
		if i < 0 {
			i = len(merged)
			question := api.LabelQuestion{Name: name, Dataset: r.Dataset}
			merged = append(merged, api.LabelRequest{Space: r.Space, LabelQuestion: question})
		}
		merged[i].Total += r.Total
		merged[i].Open += r.Open
	}
	return merged
}

// savedFile is the main file of a queued example.
type savedFile struct {
	// path is relative to the exported file. size is zero unless the file is an image.
	path string
	size image.Point
}

// saveFiles downloads the main file of each queued example into a folder beside the exported file, since a name alone
// does not say which day's folder has it. It returns the files by example.
func saveFiles(ctx context.Context, cmd *cli.Command, names []string, exported string) (map[string]savedFile, error) {
	folder := strings.TrimSuffix(filepath.Base(exported), filepath.Ext(exported)) + "-files"
	saved := map[string]savedFile{}
	err := labelling.EachSample(ctx, cmdutil.NewClient(cmd), names, func(s labelling.Sample) error {
		member := mainFile(cmd, &s, hasExtension(exported, ".json"))

		// An example's name may have any characters, so the file is named after its row.
		file := savedFile{path: fmt.Sprintf("%s/%s-%d-%d.%s", folder, s.Dataset, s.Version, s.Row, member.Ext)}
		if header, err := imagefile.Open(member.Bytes, imagefile.MaxPhotographPixels); err == nil {
			file.size = image.Pt(header.Width, header.Height)
		}
		saved[s.String()] = file
		return writeBeside(exported, file.path, member.Bytes)
	})
	return saved, err
}

// mainFile returns the file of a sample that a person needs to see. forBrowser converts an image as the web UI does.
func mainFile(cmd *cli.Command, sample *labelling.Sample, forBrowser bool) loop.Member {
	if forBrowser {
		shown, err := report.FullSize(sample.Members)
		if err != nil {
			cmdutil.Notef(cmd, "Warning: %q is exported as it is, and a browser may not show it: %v.",
				sample.String(), err)
		} else if shown.Bytes != nil {
			return shown
		}
	}

	if stored, hasImage := media.MainImage(sample.Members); hasImage {
		return stored
	}
	return slices.Concat(loop.InputMembers(sample.Members), sample.Members)[0]
}

// writeBeside writes a file whose path is relative to the folder of another file.
func writeBeside(other, file string, content []byte) error {
	file = filepath.Join(filepath.Dir(other), file)
	if err := private.MkdirNamed(filepath.Dir(file)); err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o640)
}

// noteDeletedVersions names the first answers for examples whose files have gone with their dataset version.
func noteDeletedVersions(ctx context.Context, cmd *cli.Command, request *api.LabelRequest, answers []labelling.Answer) {
	versions, _ := cmdutil.NewClient(cmd).DatasetVersions(ctx, request.Dataset) // it fails if all have expired
	exists := lists.Set(lists.Map(versions, func(d api.Dataset) int { return d.Version }))
	stored := labelling.ByExample(request.Examples)
	late := lists.Filter(answers, func(a labelling.Answer) bool {
		example, _ := queuename.Parse(a.Example)
		item := stored[a.Example]
		return item.At == "" && !item.Kept && !exists[example.Version]
	})
	noteAnswers(cmd, "Recorded, but left out of the datasets of answers, because their files have expired", late)
}
