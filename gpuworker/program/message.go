package program

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

	"hone/dataset/media/imagefile/pngwrite"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Protocol is the version of the protocol that docs/reference/protocol.md describes.
const Protocol = 1

// Limits on a program's messages.
const (
	maxLine        = 1 << 20 // bytes of a line
	maxVersion     = 128     // bytes of a version
	maxReason      = 1 << 10 // bytes of a verdict's reason; the gate stage keeps fewer
	maxScores      = 64      // of a verdict
	maxConcurrency = 4096    // samples in progress in one process
	maxCredit      = 1 << 20 // samples that a process may request in advance
)

// Messages that Hone sends. Each message's Go type is named after its "type" field.
type (
	describe struct {
		Type     string `json:"type"`
		Protocol int    `json:"protocol"`
	}

	unit struct {
		Type         string            `json:"type"`
		ID           string            `json:"id"`
		Dir          string            `json:"dir"`
		Campaign     string            `json:"campaign"`
		CampaignSeed string            `json:"campaign_seed"`
		Settings     loop.Settings     `json:"settings,omitempty"`
		Samples      []requestedSample `json:"samples"`
	}

	requestedSample struct {
		Index uint64 `json:"index"`
		Seed  string `json:"seed"`
		conditions
		Assets map[string]loop.LocalAsset `json:"assets,omitempty"`
	}

	judge struct {
		Type string `json:"type"`
		ID   string `json:"id"`
		Dir  string `json:"dir"`
		judgeExtras
		Samples []gateSample `json:"samples"`
	}

	gateSample struct {
		Index uint64 `json:"index"`
		conditions
		Files map[string]string `json:"files"`
	}

	// conditions is a scenario keyed by factor name. Scenario has the level name of a categorical or ordinal factor,
	// or the concrete value of a numeric one, whose bin is in Levels. Labels has the values of derived labels.
	conditions struct {
		Scenario map[string]any    `json:"scenario"`
		Levels   map[string]string `json:"levels"`
		Labels   map[string]string `json:"labels"`
	}
)

// Messages that programs send. Pointers distinguish an omitted field from a zero value.
type (
	description struct {
		Type          string               `json:"type"`
		Protocol      int                  `json:"protocol"`
		Version       string               `json:"version"`
		Outputs       []string             `json:"outputs"`       // generators only
		Deterministic bool                 `json:"deterministic"` // generators only
		Batch         int                  `json:"batch"`
		Concurrency   int                  `json:"concurrency"`
		Memory        int64                `json:"memory"`        // generators only
		Settings      loop.Choices         `json:"settings"`      // generators only
		RestartAfter  int                  `json:"restart_after"` // generators only
		Scores        []string             `json:"scores"`        // gates only
		Parameters    []loop.GateParameter `json:"parameters"`    // gates only
		Checks        []Check              `json:"checks"`        // gates only
		FitShare      float64              `json:"fit_share"`     // gates only
	}

	// In a response, ID names the request. Only a concurrent program must set it.
	sample struct {
		ID    string            `json:"id"`
		Type  string            `json:"type"`
		Index *uint64           `json:"index"`
		Files map[string]string `json:"files"`
		// Pixels describes those of the files that have raw pixels.
		Pixels map[string]pngwrite.Pixels `json:"pixels"`
		Error  *string                    `json:"error"` // in place of files
	}

	verdict struct {
		ID       string             `json:"id"`
		Type     string             `json:"type"`
		Index    *uint64            `json:"index"`
		Accepted *bool              `json:"accepted"`
		Reason   string             `json:"reason"`
		Scores   map[string]float64 `json:"scores"`
	}

	done struct {
		ID      string `json:"id"`
		Type    string `json:"type"`
		Samples *int   `json:"samples"`
	}

	unitDone struct { // a generator's "done"
		done
		Millis *int64 `json:"millis"`
	}

	more struct { // a generator's request for more samples, which enables pipelining
		Type    string `json:"type"`
		Samples int    `json:"samples"`
	}

	usage struct {
		Type    string     `json:"type"`
		ID      string     `json:"id"`
		Amounts loop.Usage `json:"amounts"`
	}

	waiting struct {
		Type   string `json:"type"`
		ID     string `json:"id"`
		Reason string `json:"reason"`
	}

	failed struct {
		ID    string `json:"id"`
		Type  string `json:"type"`
		Error string `json:"error"`
	}
)

// conditionsOf converts a scenario from codes to names. Absent factors are omitted.
func conditionsOf(s *loop.Space, scenario loop.Scenario) (conditions, error) {
	c := conditions{Scenario: map[string]any{}, Levels: map[string]string{}, Labels: map[string]string{}}
	if len(scenario.Codes) != len(s.Factors) || len(scenario.Fractions) != len(s.Factors) {
		return c, fmt.Errorf("a scenario of %d values for a space of %d factors", len(scenario.Codes), len(s.Factors))
	}

	for f := range s.Factors {
		code := scenario.Codes[f]
		name := s.Factors[f].Name
		if code == space.Absent {
			continue
		}
		if code == space.Unknown { // only in imported samples
			c.Scenario[name] = nil
			continue
		}
		if int(code) >= len(s.Factors[f].Levels) {
			return c, fmt.Errorf("factor %s has no level %d", name, code)
		}

		if value, numeric := s.Value(f, scenario); numeric {
			c.Levels[name] = s.Text(f, code)
			c.Scenario[name] = value
		} else {
			c.Scenario[name] = s.Text(f, code)
		}
	}

	for i, level := range s.Derive(scenario.Codes) {
		if int(level) < len(s.Derived[i].Levels) { // otherwise the label has no value in this scenario
			c.Labels[s.Derived[i].Name] = s.Derived[i].Levels[level]
		}
	}
	return c, nil
}

// seedText formats a seed as a string, because many JSON parsers round 64-bit integers.
func seedText(seed uint64) string { return strconv.FormatUint(seed, 10) }

// encodeLine encodes a message, with its line break.
func encodeLine(message any) ([]byte, error) {
	line, err := humanize.JSON(message)
	if err != nil {
		return nil, fmt.Errorf("encode: %w", err)
	}
	return append(line, '\n'), nil
}

// typeDescription names a type in plain words, for error messages.
func typeDescription(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Int, reflect.Int64, reflect.Uint64:
		return "whole number"
	case reflect.Float64:
		return "number"
	case reflect.Slice:
		return "list"
	case reflect.Map, reflect.Struct:
		return "mapping"
	default:
		return t.Kind().String()
	}
}

// parse decodes a line as one of the awaited messages, given as a map from message type to decoding target, and
// returns the type. The error is a *ProtocolViolation of RuleMessages.
func parse(line []byte, awaited map[string]any) (kind string, err error) {
	violation := func(got, remedy string) (string, error) {
		return "", RuleMessages.violated("a line with "+oneOf(awaited), got).withRemedy(remedy)
	}
	if !utf8.Valid(line) {
		return violation("a line that is not UTF-8: "+quoted(line), "write text as UTF-8, and bytes into files")
	}

	// Decode twice: first the type alone, which selects the target, and then the whole message, strictly.
	var envelope struct {
		Type string `json:"type"`
	}
	if err := json.Unmarshal(line, &envelope); err != nil {
		return violation(quoted(line),
			"standard output is for the protocol alone: one JSON object a line; print everything else to standard error")
	}

	target, ok := awaited[envelope.Type]
	if !ok {
		return violation(fmt.Sprintf("type %s in %s", quoted(envelope.Type), quoted(line)),
			"docs/generators.md has the order of the messages")
	}

	const seeSchema = "`hone schema generator` and `hone schema gate` print what messages look like"
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(target); err != nil {
		if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && typeErr.Field != "" {
			return violation(fmt.Sprintf("%s, where %q is a %s", quoted(line), typeErr.Field, typeErr.Value),
				"write a "+typeDescription(typeErr.Type)+" there; "+seeSchema)
		}
		return violation(quoted(line)+", which does not read: "+err.Error(), seeSchema)
	}
	return envelope.Type, nil // Unmarshal has already rejected trailing data
}

// oneOf lists the awaited message types that signal progress, for error messages.
func oneOf(awaited map[string]any) string {
	kinds := lists.Filter([]string{"description", "sample", "verdict", "done", "usage", "waiting"},
		func(kind string) bool { return awaited[kind] != nil })
	return strings.Join(lists.Map(kinds, strconv.Quote), " or ")
}

// validate validates a description.
func (d *description) validate() error {
	switch {
	case d.Protocol != Protocol:
		return RuleDescription.violated(fmt.Sprintf("protocol %d", Protocol), fmt.Sprintf("protocol %d", d.Protocol)).
			withRemedy(`answer {"type":"description","protocol":1,...}`)
	case d.Version == "" || len(d.Version) > maxVersion:
		return RuleDescription.violated(fmt.Sprintf("a version of 1 to %d bytes", maxVersion), quoted(d.Version)).
			withRemedy(`name the code and whatever it loads, e.g. "2.1"`)
	case len(d.Outputs) > loopsample.MaxMembers:
		return RuleDescription.tooMany("outputs", len(d.Outputs), loopsample.MaxMembers)
	case d.Concurrency < 0 || d.Concurrency > maxConcurrency:
		expected := fmt.Sprintf("a concurrency of at most %d", maxConcurrency)
		return RuleDescription.violated(expected, strconv.Itoa(d.Concurrency)).withRemedy("run more processes instead")
	case d.Concurrency > 0 && d.Batch > 0:
		return RuleDescription.violated("batch or concurrency", "both").
			withRemedy("a batch ends with its slowest sample, and concurrent samples do not; leave one out")
	case d.RestartAfter < 0:
		return RuleDescription.violated("a number of samples in restart_after", strconv.Itoa(d.RestartAfter))
	case len(d.Scores) > maxScores:
		return RuleDescription.tooMany("scores", len(d.Scores), maxScores)
	}

	// A description does not say whether the program is a gate or a generator, so the fields of both are validated.
	if err := validateParameters(d.Parameters); err != nil {
		return err
	}
	if err := d.validateChecks(); err != nil {
		return err
	}
	if err := d.need().Validate(); err != nil {
		return RuleDescription.violated("a valid batch size and memory requirement", err.Error())
	}
	if err := d.Settings.Validate(); err != nil {
		return RuleDescription.violated("valid settings", err.Error())
	}

	for _, name := range d.Outputs {
		if err := checkMember(name); err != nil {
			return RuleDescription.violated("names of members in outputs", err.Error())
		}
	}

	for _, name := range d.Scores {
		if !loopsample.ValidName(name) {
			return RuleDescription.violated("names in scores", quoted(name)).withRemedy(invalid.NameRule)
		}
	}
	return nil
}

// need returns the declared requirements. Concurrency counts as a batch: either way, that many samples take the time of
// one.
func (d *description) need() loop.Need {
	return loop.Need{Batch: cmp.Or(d.Batch, d.Concurrency), Memory: d.Memory}
}

// validate rejects a sample that has both files and an error, or pixels that belong to no PNG file.
func (s *sample) validate() error {
	if s.Error != nil && s.Files != nil {
		return RuleMessages.violated("a sample with files or with an error", "both").
			withRemedy("leave files out where the sample has failed")
	}
	for name := range s.Pixels {
		if _, isFile := s.Files[name]; !isFile || !strings.HasSuffix(name, ".png") {
			return RuleMessages.violated("the name of one of the sample's PNG files in pixels", quoted(name))
		}
	}
	return nil
}

// checkMember validates the name of a member, one of a sample's files. It hashes an empty member of that name, because
// the digest rejects invalid names.
func checkMember(name string) error {
	_, err := loopsample.SampleDigest([]loop.Member{{Ext: name}})
	return err
}

// decode validates a verdict and returns its fields, with scores sorted by name.
func (v *verdict) decode() (accepted bool, reason string, scores []loop.Score, err error) {
	violation := func(expected, got, remedy string) (bool, string, []loop.Score, error) {
		return false, "", nil, RuleMessages.violated(expected, got).withRemedy(remedy)
	}
	switch {
	case v.Accepted == nil:
		return violation("a verdict with accepted", "none", `"accepted":true or false`)
	case !*v.Accepted && v.Reason == "":
		return violation("a reason for a rejected sample", "none", `"reason":"a phrase that a person can read"`)
	case len(v.Reason) > maxReason:
		return violation(fmt.Sprintf("a reason of at most %d bytes", maxReason),
			fmt.Sprintf("%d bytes", len(v.Reason)), "")
	case len(v.Scores) > maxScores:
		return violation(fmt.Sprintf("at most %d scores", maxScores), strconv.Itoa(len(v.Scores)), "")
	}

	for _, name := range lists.SortedKeys(v.Scores) {
		value := v.Scores[name]
		if !loopsample.ValidName(name) || !statistics.Finite(value) {
			return violation("finite scores with names", fmt.Sprintf("%s = %v", quoted(name), value), invalid.NameRule)
		}
		scores = append(scores, loop.Score{Name: name, Value: value})
	}
	return *v.Accepted, v.Reason, scores, nil
}
