package program

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	"hone/internal/cleanup"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// This file passes a campaign's parameters to a gate program. A parameter of type dataset is called a reference, such
// as real images to compare with. Its samples are written to a local directory once, and each "judge" message names
// that directory.

// maxParameters bounds the parameters that a gate declares.
const maxParameters = 64

// ReferenceIndex is the file in a reference's directory that lists its samples, one per line.
const ReferenceIndex = "samples.ndjson"

// judgeExtras is what a campaign adds to every "judge" message.
type judgeExtras struct {
	Parameters json.RawMessage      `json:"parameters,omitempty"`
	References map[string]reference `json:"references,omitempty"`
}

// reference is a dataset version in a local directory.
type reference struct {
	Dataset  string `json:"dataset"`
	Manifest string `json:"manifest_sha256"`
	Dir      string `json:"dir"`
}

// Parameters returns the parameters that the program declares.
func (g *Gate) Parameters() []loop.GateParameter { return g.pool.description.Parameters }

// With returns a gate that shares g's processes, and sends a campaign's parameters with every sample; samples of
// different setups must therefore not share a message. It first writes each reference to a directory, which lasts
// until g is closed or forgets it. samples streams the dataset of a parameter, with scenarios in space.
// If the gate is calibrated on that dataset, the caller must stream only the fit share: the part that is not kept back
// for calibration. With itself selects nothing.
func (g *Gate) With(
	space *loop.Space, setup loop.GateSetup, samples func(parameter string) iter.Seq2[TestSample, error],
) (*Gate, error) {
	configured := &Gate{
		pool:          g.pool,
		verifyFiles:   g.verifyFiles,
		lastID:        g.lastID,
		referenceDirs: g.referenceDirs,
		extras:        &judgeExtras{Parameters: setup.Parameters, References: map[string]reference{}},
	}

	for _, parameter := range lists.SortedKeys(setup.References) {
		r := setup.References[parameter]

		// Setups share a directory if they would write the same content: the same dataset version, in the same version
		// of a space, and either all of it or only the fit share. r prints as NAME@VERSION, without its manifest.
		key := fmt.Sprint(r, r.Manifest, space.Name, space.Version, g.getsFitShare(parameter))
		entry, _ := g.referenceDirs.LoadOrStore(key, &referenceDir{dataset: r.String()})
		dir, err := entry.(*referenceDir).get(g.pool.scratch, samples(parameter))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", parameter, err)
		}
		configured.extras.References[parameter] = reference{Dataset: r.String(), Manifest: r.Manifest.String(), Dir: dir}

		configured.warmUpKey += setup.Key() + dir
	}
	return configured, nil
}

// Forget removes the directories of a dataset version, NAME@VERSION. A later call of [Gate.With] writes new ones.
// Gates that With returned earlier for that version still name the removed directories, and must not be used again.
func (g *Gate) Forget(dataset string) (err error) {
	for _, entry := range g.referenceDirs.Range {
		if r := entry.(*referenceDir); r.dataset == dataset {
			r.mu.Lock()
			err = errors.Join(err, filetree.RemoveAll(r.path))
			r.path = ""
			r.mu.Unlock()
		}
	}
	return err
}

// referenceDir is a directory that is written once, however many setups name its dataset.
type referenceDir struct {
	dataset string
	mu      sync.Mutex
	path    string
}

// get returns the directory's path, after writing the samples to it if that has not been done.
func (r *referenceDir) get(scratch *scratch, samples iter.Seq2[TestSample, error]) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.path != "" {
		return r.path, nil
	}
	dir, err := scratch.newDir()
	if err != nil {
		return "", err
	}
	if err := writeReference(dir, samples); err != nil {
		return "", errors.Join(err, filetree.RemoveAll(dir))
	}

	r.path = dir
	return dir, nil
}

// writeReference writes the samples' files, a thousand samples per subdirectory, and their index.
func writeReference(dir string, samples iter.Seq2[TestSample, error]) (err error) {
	file, err := os.Create(filepath.Join(dir, ReferenceIndex))
	if err != nil {
		return err
	}
	defer cleanup.Join(&err, file.Close)

	index := bufio.NewWriter(file)
	row := uint64(0)
	for s, err := range samples {
		if err != nil {
			return err
		}

		c, err := conditionsOf(s.Space, s.Scenario)
		if err != nil {
			return err
		}

		// The first sample of each subdirectory creates it.
		folder := strconv.FormatUint(row/1000, 10)
		if row%1000 == 0 {
			if err := os.Mkdir(filepath.Join(dir, folder), 0o750); err != nil {
				return err
			}
		}

		files := map[string]string{} // paths relative to dir, by member name
		for _, m := range s.Members {
			if err := checkMember(m.Ext); err != nil {
				return err
			}
			files[m.Ext] = fmt.Sprintf("%s/%d.%s", folder, row, m.Ext)
			if err := os.WriteFile(filepath.Join(dir, files[m.Ext]), m.Bytes, 0o440); err != nil {
				return err
			}
		}

		text, err := encodeLine(gateSample{Index: row, conditions: c, Files: files})
		if err != nil {
			return err
		}
		if _, err := index.Write(text); err != nil {
			return err
		}
		row++
	}

	return index.Flush()
}

var parameterTypes = []loop.ParameterType{
	loop.ParameterNumber,
	loop.ParameterInteger,
	loop.ParameterBoolean,
	loop.ParameterString,
	loop.ParameterList,
	loop.ParameterObject,
	loop.ParameterDataset,
}

// validateParameters validates the parameters of a description.
func validateParameters(declared []loop.GateParameter) error {
	violation := func(expected, got string) error {
		return RuleDescription.violated(expected, got).
			withRemedy(`write "parameters":[{"name":"least","type":"number"}]`)
	}
	if len(declared) > maxParameters {
		return violation(fmt.Sprintf("at most %d parameters", maxParameters), strconv.Itoa(len(declared)))
	}

	for i, p := range declared {
		if !loopsample.ValidName(p.Name) ||
			slices.ContainsFunc(declared[:i], func(q loop.GateParameter) bool { return q.Name == p.Name }) {
			return violation("distinct names in parameters", quoted(p.Name))
		}
		if !slices.Contains(parameterTypes, p.Type) {
			return violation(fmt.Sprintf("one of the types %v for parameter %s", parameterTypes, p.Name),
				quoted(string(p.Type)))
		}
	}
	return nil
}
