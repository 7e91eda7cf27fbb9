package program

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"hone/dataset/files/importing/folder"
	"hone/dataset/media/annotation"
	"hone/gpuworker/program/child"
	"hone/gpuworker/program/edit"
	"hone/gpuworker/program/isolation"
	"hone/gpuworker/program/placeholder"
	"hone/gpuworker/program/warm"
	"hone/internal/lists"
)

// script is a generator that knows nothing of the protocol: a command with placeholders, which leaves files. With
// {scenarios}, {scenarios.csv} or {scenarios.json} it runs once per unit, with {count} once per block, and with only
// {dir} once per sample. {seed} and the names of factors are placeholders too.
//
// The pool's process is a shell that speaks the protocol for it. For each call, the shell reads the path of a file of
// shell commands and runs them, so a script has the GPU, the timeouts and the cleanup of any other program.
type script struct {
	command *placeholder.Command
	// perUnit is set if the command runs once for a whole unit, and not once for each sample.
	perUnit bool
	// project isolates the calls.
	project *isolation.Project
	// starter starts them warm where it can. It is nil if the command has {warm=false}.
	starter *warm.Starter
	// logFile, if set, receives the output of the calls in place of the log.
	logFile string
	// lines has the lines of each file in {lines=FILE}.
	lines map[string][]string
	// names has the classes of {names=FILE}, or is nil.
	names *annotation.YOLOLabel
	log   *slog.Logger
	// warned has the names of the campaigns for which [script.warnOnce] has run, and notified the topics of notify.
	warned, notified sync.Map
	// hasWorked is set once a call's files have become a sample.
	hasWorked atomic.Bool
	// hasReadObjects is set once a block's objects have been read.
	hasReadObjects atomic.Bool
	// writesFiles is set once a call has written a file for each sample. A table alone then is only their index.
	writesFiles atomic.Bool
}

// adapter is the shell that runs a script, as a format that takes the version and the batch size. It reads the request
// "describe" and answers it, and then sources each file whose path it reads. Those files call report, which sends the
// script's exit status in the place of a sample's error; see [scriptOutput.execute].
const adapter = `report() { echo "{\"type\":\"sample\",\"error\":\"$?\"}"; }
read -r _ || exit 0
echo '{"type":"description","protocol":1,"version":"%s","batch":%d}'
while read -r commands; do . "$commands"; done`

// scriptBatch is the number of samples that share the startup time of a script that runs once per unit.
const scriptBatch = 64

// redirection matches a first command that only redirects standard error, which "hone run" puts before the user's
// command. It stays in front of the adapter, and does not count towards the version.
var redirection = regexp.MustCompile(`^exec 2>>\S+; `)

// parseScript returns the script and the command line of its adapter. It returns nil and the unchanged line for a
// program that speaks the protocol.
func parseScript(line string, in child.Folder) (_ *script, adapterLine string, _ error) {
	prefix := redirection.FindString(line)
	text := line[len(prefix):] // the user's command
	command, err := placeholder.ParseGeneratorIn(in, text)
	if err != nil {
		return nil, "", err
	}
	s := &script{command: command, perUnit: command.PerUnit()}
	if !s.perUnit && !command.Passes("dir") {
		return nil, line, nil
	}

	s.logFile = strings.TrimSuffix(strings.TrimPrefix(prefix, "exec 2>>"), "; ")
	s.lines, err = readLines(in, command.LineFiles)
	if err != nil {
		return nil, "", err
	}

	inputs := command.Edits.Fingerprint()
	if len(s.lines) > 0 {
		inputs = fmt.Appendf(inputs, "%q", s.lines)
	}
	if file := command.Files["names"]; file != "" {
		delete(command.Files, "names")
		s.names, err = folder.ReadYOLONames(in.Locate(file))
		if s.names == nil {
			return nil, "", fmt.Errorf("{names=%s}: %w", file, cmp.Or(err, errors.New("the file has no key names")))
		}
		inputs = fmt.Append(inputs, *s.names)
	}

	batch := 0
	if s.perUnit {
		batch = scriptBatch
	}
	return s, prefix + fmt.Sprintf(adapter, scriptVersion(in, text, inputs), batch), nil
}

// scriptVersion returns a short digest of a command and of the small files that it names by relative paths, so that
// editing the script changes the generator's version. inputs is the content of any other files that count.
func scriptVersion(in child.Folder, line string, inputs []byte) string {
	const maxFile = 4 << 20
	content := append([]byte(line), inputs...)
	for word := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(" \t\n\"'=;", r) }) {
		info, err := os.Stat(in.Locate(word))
		isSource := err == nil && info.Mode().IsRegular() && info.Size() <= maxFile && !filepath.IsAbs(word)
		if isSource {
			text, _ := os.ReadFile(in.Locate(word)) // the script cannot read it either
			content = append(content, text...)
		}
	}
	return fmt.Sprintf("%.4x", sha256.Sum256(content))
}

// warnOnce logs, for a campaign's first unit, if the command may not work as its author expects.
func (s *script) warnOnce(u *Unit) {
	_, isRepeated := s.warned.LoadOrStore(u.Campaign, true)
	if isRepeated {
		return
	}
	if warning := s.command.SplitWarning(u.Space); warning != "" {
		s.log.Warn(warning, "campaign", u.Campaign)
	}
	if u.Block == 1 && len(u.Samples) > 1 && s.command.Loops(u.Space) {
		s.log.Warn("the command gets {count} as 1, because these samples have no blocks: a campaign's key block sets their size",
			"campaign", u.Campaign)
	}
}

// notify logs a warning for the user, unless one of the same topic has been logged.
func (s *script) notify(topic, warning string) {
	if _, isRepeated := s.notified.LoadOrStore(topic, true); !isRepeated {
		s.log.Warn(warning, child.Notice, true)
	}
}

// scriptSeed shortens a seed to 31 bits, which fit both signed and unsigned 32-bit integers.
func scriptSeed(seed uint64) uint64 { return seed >> 33 }

// scriptCall is one run of the command. It makes count rows of a unit, from the row first on.
type scriptCall struct{ first, count int }

// These paths are within the unit's folder.
func outputDir(row int) string       { return fmt.Sprint("out/", row) }
func (c scriptCall) logFile() string { return fmt.Sprint(c.first, ".log") }

// callsOf returns the call of each row of a unit.
func (s *script) callsOf(u *Unit) (byRow []scriptCall) {
	loops := u.Block > 1 && s.command.Loops(u.Space)
	continuesCall := func(row int) bool {
		previous, next := &u.Samples[row-1], &u.Samples[row]
		isSameBlock := loops && next.Index == previous.Index+1 && next.Index%uint64(u.Block) != 0
		return s.perUnit || isSameBlock
	}

	for len(byRow) < len(u.Samples) {
		c := scriptCall{first: len(byRow), count: 1}
		for c.first+c.count < len(u.Samples) && continuesCall(c.first+c.count) {
			c.count++
		}
		byRow = append(byRow, slices.Repeat([]scriptCall{c}, c.count)...)
	}
	return byRow
}

// prepare returns a call with its command and its files.
func (s *script) prepare(dir string, u *Unit, c scriptCall) (_ *isolation.Call, err error) {
	call := &isolation.Call{Dir: filepath.Join(dir, outputDir(c.first)), Scenario: fmt.Sprint(u.Samples[c.first].Scenario)}

	// A call gets the values of its first row or, if it makes the whole unit, a file with those of all rows.
	rows := make([]map[string]any, 1)
	if s.perUnit {
		rows = make([]map[string]any, c.count)
	}
	for i := range rows {
		out := filepath.Join(dir, outputDir(c.first+i))
		rows[i], err = scriptValues(u, c.first+i, out)
		if err != nil {
			return nil, err
		}
		call.Subfolders = append(call.Subfolders, out)
		for _, asset := range u.Samples[c.first+i].Assets {
			call.Assets = append(call.Assets, asset.Path)
		}
	}
	s.addAttributes(u, u.Samples[c.first:][:len(rows)], rows)

	values := rows[0]
	if s.perUnit {
		call.Dir = filepath.Dir(call.Dir)
		values, err = writeScenarios(dir, rows)
		if err != nil {
			return nil, err
		}
	}
	if _, isFactor := rows[0]["count"]; !isFactor {
		values["count"] = c.count
	}
	if err := s.writeLines(dir, u, c, values); err != nil {
		return nil, err
	}

	if s.command.Edits != nil || s.command.Loops(u.Space) {
		call.Outputs = s.command.MovedOutputs()
	}
	call.IsPrivate = s.command.Edits != nil || len(call.Outputs) > 0
	call.Script, err = s.command.Fill(asText(values))
	if err != nil {
		return nil, err
	}
	call.Edited, err = s.command.Edits.Files(values)
	return call, err
}

// scriptValues returns the values of a row of the unit, by placeholder. That of an absent factor is nil.
func scriptValues(u *Unit, row int, dir string) (map[string]any, error) {
	sample := &u.Samples[row]
	c, err := conditionsOf(u.Space, sample.Scenario)
	if err != nil {
		return nil, err
	}

	values := map[string]any{}
	for _, column := range u.Space.Columns() {
		values[column.Name] = c.Scenario[column.Name]
	}
	for name, label := range c.Labels {
		values[name] = label
	}
	for name, asset := range sample.Assets {
		values[name] = asset.Path // in place of the factor's level
	}

	for _, name := range []string{"dir", "seed"} {
		if _, taken := values[name]; taken {
			return nil, fmt.Errorf("the factor or label %s has the name of a placeholder: rename it", name)
		}
	}
	values["dir"] = dir
	values["seed"] = scriptSeed(sample.Seed)
	return values, nil
}

// asText formats a row's values.
func asText(row map[string]any) map[string]string {
	texts := map[string]string{}
	for name, value := range row {
		texts[name] = edit.Text(value)
	}
	return texts
}

// writeScenarios writes a unit's rows as CSV and as JSON, and returns the placeholders of the call that reads them.
func writeScenarios(dir string, rows []map[string]any) (map[string]any, error) {
	// Attributes come last, so that the other columns keep their positions.
	names := lists.SortedKeys(rows[0])
	isAttribute := func(name string) bool { return strings.Contains(name, ".") }
	attributes := lists.Filter(names, isAttribute)
	header := append(slices.DeleteFunc(names, isAttribute), attributes...)

	records := [][]string{header}
	for _, row := range rows {
		texts := asText(row)
		records = append(records, lists.Map(header, func(name string) string { return texts[name] }))
	}

	var table bytes.Buffer
	_ = csv.NewWriter(&table).WriteAll(records) // a buffer accepts every write
	list, err := json.Marshal(rows)

	path := filepath.Join(dir, "scenarios")
	values := map[string]any{
		"dir":            filepath.Join(dir, "out"),
		"seed":           rows[0]["seed"],
		"scenarios":      path + ".csv",
		"scenarios.csv":  path + ".csv",
		"scenarios.json": path + ".json",
	}
	return values, errors.Join(err, os.WriteFile(path+".csv", table.Bytes(), 0o640),
		os.WriteFile(path+".json", list, 0o640))
}
