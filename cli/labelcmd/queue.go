package labelcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/api/queuename"
	"hone/cli/cmdutil"
	"hone/internal/gitignore"
	"hone/internal/lists"
	"hone/loop"
	media "hone/media/annotation"
	"hone/report"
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

// saveFiles downloads the main file of each queued example into a folder beside the exported file, since a name alone
// does not say which day's folder has it. It returns the paths by example, relative to the exported file.
func saveFiles(c *cli.Context, names []string, exported string) (map[string]string, error) {
	client := cmdutil.NewClient(c)
	folder := strings.TrimSuffix(filepath.Base(exported), filepath.Ext(exported)) + "-files"
	wanted := lists.Set(names)
	versions := map[queuename.Example]bool{} // without names
	for _, name := range names {
		example, _ := queuename.Parse(name)
		example.Name = ""
		versions[example] = true
	}

	paths := map[string]string{}
	for example := range versions {
		_, rows, err := client.Rows(c.Context, example.Dataset, example.Version, 0)
		if err != nil {
			return nil, err
		}
		for row, err := range rows {
			if err != nil {
				return nil, err
			}
			example.Name = row.Example
			if !wanted[example.String()] {
				continue
			}

			member, err := mainFile(c, row.Digest, example.String(), hasExtension(exported, ".json"))
			if err != nil {
				return nil, err
			}

			// An example's name may have any characters, so the file is named after its row.
			file := fmt.Sprintf("%s/%s-%d-%d.%s", folder, example.Dataset, example.Version, row.Index, member.Ext)
			if err := writeBeside(exported, file, member.Bytes); err != nil {
				return nil, err
			}
			paths[example.String()] = file
		}
	}
	return paths, nil
}

// mainFile downloads the file of a sample that a person needs to see. forBrowser converts an image as the web UI does.
func mainFile(c *cli.Context, digest loop.Digest, name string, forBrowser bool) (member loop.Member, _ error) {
	for sample, err := range cmdutil.NewClient(c).Samples(c.Context, []loop.Digest{digest}) {
		if err != nil {
			return member, err
		}
		if forBrowser {
			shown, err := report.FullSize(sample.Members)
			if err != nil {
				cmdutil.Notef(c, "Warning: %q is exported as it is, and a browser may not show it: %v.", name, err)
			} else if shown.Bytes != nil {
				return shown, nil
			}
		}

		if image, hasImage := media.MainImage(sample.Members); hasImage {
			return image, nil
		}
		member = slices.Concat(loop.InputMembers(sample.Members), sample.Members)[0]
	}
	return member, nil
}

// writeBeside writes a file whose path is relative to the folder of another file.
func writeBeside(other, file string, content []byte) error {
	file = filepath.Join(filepath.Dir(other), file)
	if err := gitignore.MkdirAll(filepath.Dir(file)); err != nil {
		return err
	}
	return os.WriteFile(file, content, 0o644)
}

// noteDeletedVersions names the first answers for examples whose files have gone with their dataset version.
func noteDeletedVersions(c *cli.Context, request *api.LabelRequest, answers []Answer) {
	versions, _ := cmdutil.NewClient(c).DatasetVersions(c.Context, request.Dataset) // it fails if all have expired
	exists := lists.Set(lists.Map(versions, func(d api.Dataset) int { return d.Version }))
	stored := byExample(request.Examples)
	late := lists.Filter(answers, func(a Answer) bool {
		example, _ := queuename.Parse(a.Example)
		item := stored[a.Example]
		return item.At == "" && !item.Kept && !exists[example.Version]
	})
	noteAnswers(c, "Recorded, but left out of the datasets of answers, because their files have expired", late)
}
