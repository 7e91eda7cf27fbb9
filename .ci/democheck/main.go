// Command democheck reads the output of `hone demo --output json`. It fails unless the last line is the documented JSON
// object and its sample counts add up.
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// arm is the result of one of the demo's two campaigns. Its fields are pointers, to tell a missing value from 0.
type arm struct {
	WorstSliceAccuracy *float64 `json:"worst_slice_accuracy"`
	MeanAccuracy       *float64 `json:"mean_accuracy"`
	NoiseSliceShare    *float64 `json:"noise_slice_share"`
	SamplesToWorst035  *uint64  `json:"samples_to_worst_035"`
}

// result is the demo's last line. It must declare every key, even those that are not checked: unknown keys are errors.
type result struct {
	Rounds  int `json:"rounds"`
	Samples struct {
		Requested        uint64 `json:"requested"`
		Committed        uint64 `json:"committed"`
		Rejected         uint64 `json:"rejected"`
		Replaced         uint64 `json:"replaced"`
		Abandoned        uint64 `json:"abandoned"`
		DuplicateIndices uint64 `json:"duplicate_indices"`
		QuotaExact       bool   `json:"quota_exact"`
	} `json:"samples"`
	Loop    arm `json:"loop"`
	Uniform arm `json:"uniform"`
	Dataset struct {
		Version        string `json:"version"`
		ManifestSHA256 string `json:"manifest_sha256"`
		Samples        uint64 `json:"samples"`
	} `json:"dataset"`
	Failover struct {
		Killed    string  `json:"killed"`
		Leader    string  `json:"leader"`
		Round     int     `json:"round"`
		Committed uint64  `json:"committed"`
		Seconds   float64 `json:"seconds"`
	} `json:"failover"`
	ElapsedSeconds float64 `json:"elapsed_seconds"`
}

func main() {
	if err := check(os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, "democheck:", err)
		os.Exit(1)
	}
}

// check prints the last non-empty line of in, and returns all its problems.
func check(in io.Reader) error {
	var last []byte
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, 1<<20)

	for lines.Scan() {
		if line := bytes.TrimSpace(lines.Bytes()); len(line) > 0 {
			last = bytes.Clone(line)
		}
	}

	if err := lines.Err(); err != nil {
		return fmt.Errorf("read: %w", err)
	}

	var r result
	decoder := json.NewDecoder(bytes.NewReader(last))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&r); err != nil {
		return fmt.Errorf("the last line is not the expected JSON object: %w: %s", err, last)
	}

	fmt.Printf("%s\n", last)

	s := r.Samples
	var problems []error
	require := func(holds bool, format string, args ...any) {
		if !holds {
			problems = append(problems, fmt.Errorf(format, args...))
		}
	}
	require(r.Rounds > 0, "no rounds")
	require(r.Failover.Leader != "" && r.Failover.Leader != r.Failover.Killed, "no other node took over")
	require(s.QuotaExact, "quota_exact is false")
	require(s.DuplicateIndices == 0, "%d indices were committed twice", s.DuplicateIndices)
	require(s.Requested > 0 && s.Committed+s.Abandoned == s.Requested,
		"%d committed + %d abandoned are not the %d requested", s.Committed, s.Abandoned, s.Requested)
	require(r.Dataset.Version != "" && r.Dataset.Samples > 0, "no dataset")
	require(len(strings.TrimPrefix(r.Dataset.ManifestSHA256, "sha256:")) == 64, "%q is not a SHA-256",
		r.Dataset.ManifestSHA256)

	for name, a := range map[string]arm{"loop": r.Loop, "uniform": r.Uniform} {
		for field, v := range map[string]*float64{
			"worst_slice_accuracy": a.WorstSliceAccuracy,
			"mean_accuracy":        a.MeanAccuracy,
			"noise_slice_share":    a.NoiseSliceShare,
		} {
			require(v != nil && *v >= 0 && *v <= 1, "%s.%s is missing or outside [0, 1]", name, field)
		}
	}

	require(r.ElapsedSeconds > 0, "elapsed_seconds is not positive")
	return errors.Join(problems...)
}
