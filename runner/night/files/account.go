package files

import (
	"fmt"
	"path/filepath"
	"strings"

	"hone/dataset/files/importing"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// An account names up to maxNamed files for each reason. Its text names fewer, and only up to maxReasons reasons.
const (
	maxNamed   = 20
	maxShown   = 3
	maxReasons = 8
)

// wholeFolder names the camera's folder itself.
const wholeFolder = "./"

// Account says what a night has done with each file in the camera's folder, apart from hidden and system files.
type Account struct {
	// Day is that of the night.
	Day string `json:"day"`
	// Earlier counts the files for which an earlier night has accounted.
	Earlier    int `json:"earlier"`
	Taken      int `json:"taken"`
	SampledOut int `json:"sampled_out"`
	// Repeated has the copies of other photographs, and those that were moved or restored.
	Repeated FileCount `json:"repeated"`
	// Old has the photographs from before FirstDay, and Later those that are left to a later night.
	Old      FileCount  `json:"old"`
	FirstDay string     `json:"first_day,omitempty"`
	Later    FileCount  `json:"later"`
	LeftOut  []Omission `json:"left_out"`
	// Sites is empty if the folder has no folder for each site.
	Sites []SiteCount `json:"sites,omitempty"`
}

// FileCount counts files, and names the first ones.
type FileCount struct {
	Count int      `json:"count"`
	Files []string `json:"files,omitempty"`
}

func (c *FileCount) add(name string) {
	c.Count++
	if len(c.Files) < maxNamed {
		c.Files = append(c.Files, strings.ToValidUTF8(name, "?"))
	}
}

// Omission has the files that are left out for one reason. A folder that cannot be read counts as one file.
type Omission struct {
	// Reason continues the name of a file, as in "is truncated".
	Reason string `json:"reason"`
	// IsFault is set if a person should repair something.
	IsFault bool `json:"fault"`
	FileCount
}

// SiteCount counts a site's new photographs.
type SiteCount struct {
	CapturedBy string `json:"captured_by"`
	Taken      int    `json:"taken"`
	SampledOut int    `json:"sampled_out"`
}

func (a *Account) leaveOut(name string, reason error, isFault bool) {
	text := reason.Error()
	omission := lists.Find(a.LeftOut, func(o *Omission) bool { return o.Reason == text })
	if omission == nil {
		a.LeftOut = append(a.LeftOut, Omission{Reason: text, IsFault: isFault})
		omission = &a.LeftOut[len(a.LeftOut)-1]
	}
	omission.add(name)
}

// Describe returns what a person should know beyond the number of taken photographs. dir is the camera's folder.
func (a *Account) Describe(dir string) (notes, warnings []string) {
	notef := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	if a.Earlier+a.Taken+a.Repeated.Count+a.Old.Count+a.Later.Count+len(a.LeftOut) == 0 {
		notef("The folder %s is empty. If it is a share, check that it is mounted.", dir)
	}
	if len(a.Sites) > 1 {
		sites := lists.Map(a.Sites, func(s SiteCount) string { return fmt.Sprintf("%s %d", s.CapturedBy, s.Taken) })
		notef("Photographs by site: %s.", humanize.List(humanize.Abbreviate(sites, maxNamed)))
	}
	if a.SampledOut > 0 {
		notef("The night has taken %d of the %s new photographs, at random.", a.Taken, humanize.Thousands(a.Taken+a.SampledOut))
	}
	if c := a.Repeated; c.Count > 0 {
		notef("Left out %s that a night has seen already, such as %s.", humanize.Count(c.Count, "photograph"), c.Files[0])
	}
	if c := a.Old; c.Count > 0 {
		notef("Left out %s from before %s, such as %s.", humanize.Count(c.Count, "photograph"), a.FirstDay, c.Files[0])
	}
	if c := a.Later; c.Count > 0 {
		notef("The folder has %s from after %s, such as %s, for a later night.",
			humanize.Count(c.Count, "file"), a.Day, c.Files[0])
	}

	for _, o := range lists.Head(a.LeftOut, maxReasons) {
		text := fmt.Sprintf("Left out %s of %s, which %s.", o.Files[0], dir, o.Reason)
		if o.Files[0] == wholeFolder {
			text = fmt.Sprintf("The folder %s %s.", dir, o.Reason)
		} else if o.Count > 1 {
			text = fmt.Sprintf("Left out %s of %s, such as %s. Each %s.", humanize.Count(o.Count, "file"), dir,
				humanize.List(lists.Head(o.Files, maxShown)), o.Reason)
		}
		if o.IsFault {
			warnings = append(warnings, text)
		} else {
			conversion := importing.Conversion(filepath.Join(dir, o.Files[0]))
			notes = append(notes, text+humanize.Optional(" To use such files, %s", conversion))
		}
	}
	if further := a.LeftOut[min(maxReasons, len(a.LeftOut)):]; len(further) > 0 {
		count := lists.SumOf(further, func(o Omission) int { return o.Count })
		warnings = append(warnings, fmt.Sprintf("Left out %s for other reasons, which --output json lists.",
			humanize.Count(count, "file")))
	}
	return notes, warnings
}
