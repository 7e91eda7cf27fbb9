package program

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/media/callfiles"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// This file gives a call's samples the files that belong to none of them alone, if the unit asks for that.

// labelName tells a file of labels that names no sample from one such as timing.csv.
var labelName = regexp.MustCompile(`(?i)label|annot|target|truth|point|landmark|coord|box|\b(gt|y)\b`)

// callFiles are those files, and the name of the member that carries them.
type callFiles struct {
	*callfiles.Call
	member string
}

// packCallFiles returns nil if it keeps nothing. unread has those of the paths that may have labels.
func (o *scriptOutput) packCallFiles(dir string, c scriptCall, paths, unread []string) *callFiles {
	if !o.unit.keepsCallFiles || len(paths) == 0 {
		return nil
	}
	call, err := callfiles.Pack(os.DirFS(dir), paths, o.unit.Samples[c.first].Seed, c.count)
	if err != nil {
		o.notify("call files", fmt.Sprintf("The generator's files for a whole call are not kept, because %v. "+
			"If they have labels, write a file for each sample.", err))
		return nil
	}
	if len(unread) == 0 {
		return &callFiles{call, callfiles.Member}
	}

	o.notify("unread call files", fmt.Sprintf("Hone reads no labels from the generator's %s. The trainer finds each "+
		"call's files in {data}/calls, and the samples' original names in {data}/calls.tsv. For a list of texts or "+
		"classes, you can add {text=FILE} or {class=FILE} to the command.",
		humanize.Printable(humanize.List(humanize.Abbreviate(unread, 4)))))
	return &callFiles{call, callfiles.LabelsMember}
}

// filesOfBlock is packCallFiles for a call that has made a block.
func (o *scriptOutput) filesOfBlock(b *blockOutput) *callFiles {
	unread := slices.Concat(b.unreadLists(), lists.Filter(b.Unused, labelName.MatchString))
	return o.packCallFiles(b.dir, b.call, b.OfCall, dataFiles(b.dir, unread))
}

// filesOfUnit is packCallFiles for a call that has made a whole unit. A file with a number belongs to that row.
func (o *scriptOutput) filesOfUnit(c scriptCall) (*callFiles, error) {
	out := filepath.Join(o.dir, "out")
	paths, err := listFiles(out)
	paths = slices.DeleteFunc(paths, func(path string) bool {
		return digits.MatchString(strings.TrimSuffix(path, filepath.Ext(path)))
	})
	return o.packCallFiles(out, c, paths, dataFiles(out, lists.Filter(paths, labelName.MatchString))), err
}

// addCallFiles adds the latest call's files to those of a row.
func (o *scriptOutput) addCallFiles(files map[string]string, row int) error {
	if o.callFiles == nil {
		return nil
	}
	n := row - o.calls[row].first
	own := fmt.Sprint(row) // the row's folder
	if !o.perUnit {
		own = o.block.Samples[n].Main
	}
	archive, err := o.callFiles.ArchiveOf(n, own)
	if err != nil {
		return err
	}

	name := fmt.Sprint(row, ".call")
	files[o.callFiles.member] = name
	return os.WriteFile(filepath.Join(o.dir, name), archive, 0o640)
}
