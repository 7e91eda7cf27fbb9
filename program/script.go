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
	"strings"
	"sync"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/program/placeholder"
)

// script is a generator that knows nothing of the protocol: a command with placeholders, which leaves files. With
// {scenarios}, {scenarios.csv} or {scenarios.json} it runs once per unit, and with only {dir} once per sample. {seed}
// and the names of factors are placeholders too.
//
// The pool's process is a shell that speaks the protocol for it. For each unit, the shell reads the path of a file of
// shell commands and runs them, so a script has the GPU, the timeouts and the cleanup of any other program.
type script struct {
	command *placeholder.Command
	// perUnit is set if the command runs once for a whole unit, and not once for each sample.
	perUnit bool
	// warned has the names of the campaigns for which [script.warnOnce] has run.
	warned sync.Map
}

// adapter is the shell that runs a script, as a format that takes the version and the batch size. It reads the request
// "describe" and answers it, and then sources each file whose path it reads. Those files call report, which sends the
// script's exit status in the place of a sample's error; see [script.collect].
const adapter = `report() { echo "{\"type\":\"sample\",\"index\":$1,\"error\":\"$status\"}"; }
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
func parseScript(line string) (*script, string) {
	prefix := redirection.FindString(line)
	command := line[len(prefix):] // the user's command
	s := &script{command: placeholder.Parse(command)}
	s.perUnit = s.command.PerUnit()

	switch {
	case s.perUnit:
		return s, prefix + fmt.Sprintf(adapter, scriptVersion(command), scriptBatch)
	case s.command.Passes("dir"): // one call per sample, so there is no batch size
		return s, prefix + fmt.Sprintf(adapter, scriptVersion(command), 0)
	}
	return nil, line
}

// scriptVersion returns a short digest of a command and of the small files that it names by relative paths, so that
// editing the script changes the generator's version.
func scriptVersion(line string) string {
	const maxFile = 4 << 20
	content := []byte(line)
	for word := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(" \t\n\"'=;", r) }) {
		info, err := os.Stat(word)
		isSource := err == nil && info.Mode().IsRegular() && info.Size() <= maxFile && !filepath.IsAbs(word)
		if isSource {
			text, _ := os.ReadFile(word) // the script cannot read it either
			content = append(content, text...)
		}
	}
	return fmt.Sprintf("%.4x", sha256.Sum256(content))
}

// warnOnce logs, for a campaign's first unit, if the command may not pass the levels as its author expects.
func (s *script) warnOnce(log *slog.Logger, u *Unit) {
	_, isRepeated := s.warned.LoadOrStore(u.Campaign, true)
	if isRepeated {
		return
	}
	if warning := s.command.SplitWarning(u.Space); warning != "" {
		log.Warn(warning, "campaign", u.Campaign)
	}
}

// scriptSeed shortens a seed to 31 bits, which fit both signed and unsigned 32-bit integers.
func scriptSeed(seed uint64) uint64 { return seed >> 33 }

// outputDir returns the folder, within the unit's, in which the script leaves the files of a row of the unit.
func outputDir(row int) string { return fmt.Sprint("out/", row) }

// logOf returns the file, within the unit's folder, with the output of the call that makes a row.
func (s *script) logOf(row int) string {
	if s.perUnit {
		row = 0
	}
	return fmt.Sprint(row, ".log")
}

// encode writes the shell commands that make a unit, and returns the line that has the adapter run them.
func (s *script) encode(dir string, u *Unit) ([]byte, error) {
	// Each sample is a row: its values by placeholder, and an output folder.
	var rows []map[string]any
	for i := range u.Samples {
		out := filepath.Join(dir, outputDir(i))
		row, err := scriptValues(u, i, out)
		if err := cmp.Or(err, os.MkdirAll(out, 0o750)); err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}

	// The command is called once for each row, or once for the unit, with the rows in a file.
	calls := lists.Map(rows, asText)
	if s.perUnit {
		values, err := writeScenarios(dir, rows)
		if err != nil {
			return nil, err
		}
		calls = []map[string]string{values}
	}

	// For the samples 7 and 8, the commands are:
	//
	//	/bin/sh -ec 'COMMAND' </dev/null >DIR/0.log 2>&1
	//	status=$?
	//	cat DIR/0.log >&2
	//	report 7
	//	(the first three lines again, with 1.log, unless the script runs once per unit)
	//	report 8
	//	echo '{"type":"done","samples":2}'
	var commands bytes.Buffer
	for i := range u.Samples {
		if i == 0 || !s.perUnit {
			call, err := s.command.Fill(calls[i])
			if err != nil {
				return nil, err
			}
			log := placeholder.Quote(filepath.Join(dir, s.logOf(i)))
			fmt.Fprintf(&commands, "/bin/sh -ec %s </dev/null >%s 2>&1\nstatus=$?\ncat %[2]s >&2\n",
				placeholder.Quote(call), log)
		}
		fmt.Fprintln(&commands, "report", u.Samples[i].Index)
	}
	fmt.Fprintf(&commands, `echo '{"type":"done","samples":%d}'`, len(u.Samples))

	path := filepath.Join(dir, "commands.sh")
	return []byte(path + "\n"), os.WriteFile(path, commands.Bytes(), 0o640)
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

// asText formats a row's values. Numbers get no exponent, since option parsers take -1e-05 for an option.
func asText(row map[string]any) map[string]string {
	texts := map[string]string{}
	for name, value := range row {
		switch value := value.(type) {
		case nil:
			texts[name] = ""
		case float64:
			texts[name] = humanize.Decimal(value)
		default:
			texts[name] = fmt.Sprint(value)
		}
	}
	return texts
}

// writeScenarios writes a unit's rows as CSV and as JSON, and returns the placeholders of the call that reads them.
func writeScenarios(dir string, rows []map[string]any) (map[string]string, error) {
	header := lists.SortedKeys(rows[0])
	records := [][]string{header}
	for _, row := range rows {
		texts := asText(row)
		records = append(records, lists.Map(header, func(name string) string { return texts[name] }))
	}

	var table bytes.Buffer
	_ = csv.NewWriter(&table).WriteAll(records) // a buffer accepts every write
	list, err := json.Marshal(rows)

	path := filepath.Join(dir, "scenarios")
	values := map[string]string{
		"dir":            filepath.Join(dir, "out"),
		"seed":           fmt.Sprint(rows[0]["seed"]),
		"scenarios":      path + ".csv",
		"scenarios.csv":  path + ".csv",
		"scenarios.json": path + ".json",
	}
	return values, errors.Join(err, os.WriteFile(path+".csv", table.Bytes(), 0o640),
		os.WriteFile(path+".json", list, 0o640))
}
