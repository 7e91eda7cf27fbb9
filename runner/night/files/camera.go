package files

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/dataio/importing"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/media/imagefile"
	"hone/runner/project"
)

const (
	// MaxPhotographs is the number of photographs that a night imports. Of more, it takes a random choice.
	MaxPhotographs = 500
	// recentDays is the period before the newest photograph from which older ones still count.
	recentDays = 7
	// maxNameBytes leaves room for the suffix that a label queue adds to an example's name.
	maxNameBytes = 160
)

// Camera is the folder into which a camera writes its photographs.
type Camera struct {
	Dir string
	// StateFile lists the files that earlier nights have seen.
	StateFile string
	// IsErased, if set, recognises a photograph that the server has erased (C35).
	IsErased func([]loop.Member) bool
}

// Intake has the photographs that no earlier night has seen.
type Intake struct {
	// Examples are those to import.
	Examples []importing.Prepared
	// Notes account for the other new files.
	Notes, Warnings []string

	state cameraState
}

type cameraState struct {
	// Night is the day of the last night that has imported photographs.
	Night string
	// Newest is the day of the newest photograph so far.
	Newest string
	// Seen has the stamps of the files in the folders that are still read.
	Seen []string
}

// photograph is a file in the camera's folder. A file that changes gets another stamp, and so counts as new.
type photograph struct {
	name, day, stamp string
	size             int64
}

// datePattern matches dates such as 2026-12-01, 20261201 and 2026/12/01.
var datePattern = regexp.MustCompile(`(?:^|\D)(20\d\d)[-_./]?(\d\d)[-_./]?(\d\d)(?:\D|$)`)

// dayIn returns the date in a path, or "".
func dayIn(path string) string {
	match := datePattern.FindStringSubmatch(path)
	if match == nil {
		return ""
	}
	day := strings.Join(match[1:], "-")
	if _, err := time.Parse(time.DateOnly, day); err != nil {
		return ""
	}
	return day
}

// firstRecentDay returns the first day that counts beside a newest one, or "" if there is none.
func firstRecentDay(newest string) string {
	day, err := time.Parse(time.DateOnly, newest)
	if err != nil {
		return ""
	}
	return day.AddDate(0, 0, 1-recentDays).Format(time.DateOnly)
}

// HasImported reports whether [Camera.MarkSeen] has marked photographs for a day's night.
func (c *Camera) HasImported(day string) (bool, error) {
	var state cameraState
	err := new(project.Project).ReadState(c.StateFile, &state)
	return state.Night == day, err
}

// Read finds the new photographs up to a day. A photograph's day is the date in its path, or else that of its last change.
func (c *Camera) Read(ctx context.Context, day string) (*Intake, error) {
	var earlier cameraState
	if err := new(project.Project).ReadState(c.StateFile, &earlier); err != nil {
		return nil, err
	}
	files, err := c.list(ctx, firstRecentDay(earlier.Newest))
	if err != nil {
		return nil, err
	}

	in := &Intake{state: cameraState{Newest: earlier.Newest}}
	isSeen := lists.Set(earlier.Seen)
	var fresh, others, later []photograph
	for _, file := range files {
		switch {
		case isSeen[file.stamp]:
		case file.day > day:
			later = append(later, file)
			continue
		case !imagefile.HasExtension(file.name):
			others = append(others, file)
		default:
			fresh = append(fresh, file)
			in.state.Newest = max(in.state.Newest, file.day)
		}
		in.state.Seen = append(in.state.Seen, file.stamp)
	}

	in.choose(c, fresh)
	if len(in.Examples) > 0 {
		in.state.Night = day
	}
	if len(others) > 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("Left out %s in no format for images, such as %s. %s",
			humanize.Count(len(others), "file"), others[0].name, importing.Conversion(others[0].name)))
	}
	if len(later) > 0 && len(fresh) == 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("The folder has %s after %s, such as %s of %s.",
			humanize.Count(len(later), "file"), day, later[0].name, later[0].day))
	}
	return in, nil
}

// list returns the folder's files, without hidden ones, and without the folders of the days before first.
func (c *Camera) list(ctx context.Context, first string) (files []photograph, _ error) {
	if !filetree.IsDir(c.Dir) {
		return nil, fmt.Errorf("there is no folder %s", c.Dir)
	}

	err := fs.WalkDir(os.DirFS(c.Dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // a job has just deleted old photographs
			return nil
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}

		day := dayIn(name)
		isHidden := name != "." && strings.ContainsAny(entry.Name()[:1], ".@") // such as a NAS's @eaDir
		if entry.IsDir() && (isHidden || entry.Name() == "lost+found" || (day != "" && day < first)) {
			return fs.SkipDir
		}
		if entry.IsDir() || isHidden {
			return nil
		}

		info, err := os.Stat(filepath.Join(c.Dir, name))
		if err != nil {
			info, err = entry.Info() // a dead link is reported when it is read
		}
		if err != nil {
			return nil //nolint:nilerr // it has just been deleted
		}
		if day == "" {
			day = info.ModTime().Format(time.DateOnly)
		}
		stamp := fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, name, "/", info.Size(), info.ModTime().UnixNano())))
		files = append(files, photograph{name, day, stamp, info.Size()})
		return nil
	})
	return files, err
}

// choose takes the recent and whole ones of the new photographs.
func (in *Intake) choose(c *Camera, fresh []photograph) {
	first := firstRecentDay(in.state.Newest)
	recent := lists.Filter(fresh, func(p photograph) bool { return p.day >= first })
	if older := len(fresh) - len(recent); older > 0 {
		in.Notes = append(in.Notes, fmt.Sprintf("Left out %s from before %s.", humanize.Count(older, "photograph"), first))
	}

	lists.SortBy(recent, func(p photograph) string { return p.stamp }) // a random order
	var faults, erased []string
	for _, p := range recent {
		if len(in.Examples) == MaxPhotographs {
			in.Notes = append(in.Notes, fmt.Sprintf("The night has taken %d of the %s new photographs, at random.",
				MaxPhotographs, humanize.Thousands(len(recent))))
			break
		}

		load := func() ([]loop.Member, error) { return p.read(c.Dir) }
		members, err := load()
		if err == nil {
			err = imagefile.Verify(members[0].Bytes)
		}
		if err != nil {
			faults = append(faults, fmt.Sprintf("%s (%v)", p.name, err))
			continue
		}
		if c.IsErased != nil && c.IsErased(members) {
			erased = append(erased, p.name)
			continue
		}
		in.Examples = append(in.Examples, importing.Prepared{Name: p.exampleName(), Load: load})
	}
	lists.SortBy(in.Examples, func(e importing.Prepared) string { return e.Name })

	if len(faults) > 0 {
		slices.Sort(faults)
		in.Warnings = append(in.Warnings, fmt.Sprintf("Left out %s of %s, which a later night takes once they are whole: %s.",
			humanize.Count(len(faults), "file"), c.Dir, humanize.List(humanize.Abbreviate(faults, 10))))
	}
	if len(erased) > 0 {
		slices.Sort(erased)
		in.Warnings = append(in.Warnings, fmt.Sprintf("Left out %s that the server has erased. Remove from %s: %s.",
			humanize.Count(len(erased), "photograph"), c.Dir, humanize.List(humanize.Abbreviate(erased, 10))))
	}
}

func (p photograph) read(dir string) ([]loop.Member, error) {
	if p.size > sample.MaxSampleBytes {
		return nil, fmt.Errorf("exceeds the limit of %s", humanize.Size(sample.MaxSampleBytes))
	}
	content, err := os.ReadFile(filepath.Join(dir, p.name))
	return []loop.Member{{Ext: strings.ToLower(filepath.Ext(p.name)[1:]), Bytes: content}}, err
}

func (p photograph) exampleName() string {
	if api.ValidExample(p.name) && len(p.name) <= maxNameBytes {
		return p.name
	}
	return p.stamp + filepath.Ext(p.name)
}

// MarkSeen keeps later nights from taking the same photographs.
func (c *Camera) MarkSeen(in *Intake) error { return project.WriteState(c.StateFile, in.state) }
