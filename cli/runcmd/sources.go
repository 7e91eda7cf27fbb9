package runcmd

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/lists"
)

// sources holds the digests of a project's documents and scripts, by path. Other files do not count, because the
// training job may write them.
type sources map[string][sha256.Size]byte

// readSources reads the folder's YAML, TOML and shell files, its Python files, and the scripts that its commands start.
func (p *project) readSources() (sources, error) {
	names := pythonFiles(".", 0)
	for _, pattern := range []string{"*.yaml", "*.yml", "*.toml", "*.sh"} {
		found, _ := filepath.Glob(pattern) // the pattern is valid
		names = append(names, found...)
	}
	for _, command := range append(slices.Collect(maps.Values(p.Gates)), p.Generator, p.Train) {
		words := strings.Fields(command)
		names = append(names, words[:min(2, len(words))]...) // a script, or an interpreter and its script
	}
	found := sources{}
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() && !filepath.IsAbs(name) && !strings.HasPrefix(filepath.Base(name), ".") {
			text, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			found[filepath.Clean(name)] = sha256.Sum256(text)
		}
	}
	return found, nil
}

// pythonFiles lists the Python files in and below a folder, without hidden folders and virtual environments. So that it
// does not walk a whole dataset, it enters only packages, and the subfolders of the project, of src, and of folders
// that contain Python files.
func pythonFiles(dir string, depth int) (names []string) {
	entries, _ := os.ReadDir(dir) // Python cannot import from an unreadable folder either
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ".py" {
			names = append(names, filepath.Join(dir, entry.Name()))
		}
	}
	enterAll := depth == 0 || len(names) > 0 || dir == "src"
	for _, entry := range entries {
		subdir := filepath.Join(dir, entry.Name())
		if !entry.IsDir() || strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		has := func(name string) bool { return exists(filepath.Join(subdir, name)) }
		if (enterAll || has("__init__.py")) && !has("pyvenv.cfg") && !has("conda-meta") {
			names = append(names, pythonFiles(subdir, depth+1)...)
		}
	}
	return names
}

// fingerprint identifies a version of the sources.
func (s sources) fingerprint() string {
	digest := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(s)) {
		fmt.Fprintf(digest, "%q %x\n", name, s[name])
	}
	return hex.EncodeToString(digest.Sum(nil))
}

// edited returns one of the files that have changed since they were read, or "".
func (s sources) edited() string {
	name, _ := lists.First(slices.Sorted(maps.Keys(s)), func(name string) bool {
		text, err := os.ReadFile(name)
		return err != nil || sha256.Sum256(text) != s[name]
	})
	return name
}
