package program

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"hone/gpuworker/program/child"
	"hone/internal/usertext"
)

// A generator that takes its texts from the start of a list would repeat them in every call. {lines=FILE} gives each
// call a list of its own, with one line for each of its samples.

// readLines reads the lines that are not blank from each file. Both maps are by placeholder.
func readLines(in child.Folder, files map[string]string) (map[string][]string, error) {
	lines := map[string][]string{}
	for name, path := range files {
		content, err := os.ReadFile(in.Locate(path))
		if err != nil {
			return nil, fmt.Errorf("{lines=%s}: %w", path, errors.Unwrap(err))
		}
		text, err := usertext.Decode(content)
		if err != nil {
			return nil, fmt.Errorf("{lines=%s}: %w", path, err)
		}

		for line := range strings.FieldsFuncSeq(string(text), func(r rune) bool { return r == '\n' || r == '\r' }) {
			if strings.TrimSpace(line) != "" {
				lines[name] = append(lines[name], line)
			}
		}
		if len(lines[name]) == 0 {
			return nil, fmt.Errorf("{lines=%s}: the file is empty", path)
		}
	}
	return lines, nil
}

// writeLines writes the lists of a call, and adds their paths to its values. A campaign uses every line before it
// repeats one. It shuffles them, because a sorted list would give each scenario similar texts.
func (s *script) writeLines(dir string, u *Unit, c scriptCall, values map[string]any) error {
	for name, lines := range s.lines {
		var list strings.Builder
		var order []int
		var orderedPass uint64
		for _, sample := range u.Samples[c.first:][:c.count] {
			position := u.Offset + sample.Index
			pass := position / uint64(len(lines))
			if order == nil || pass != orderedPass {
				order = rand.New(rand.NewPCG(u.CampaignSeed, pass)).Perm(len(lines))
				orderedPass = pass
			}
			list.WriteString(lines[order[position%uint64(len(lines))]] + "\n")
		}

		path := filepath.Join(dir, name+filepath.Ext(s.command.LineFiles[name]))
		if err := os.WriteFile(path, []byte(list.String()), 0o640); err != nil {
			return err
		}
		values[name] = path
	}
	return nil
}
