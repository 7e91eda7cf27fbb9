package project

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/google/renameio/v2"

	"hone/internal/lists"
)

// StateDir is the folder, within the project, for everything that a run stores.
const StateDir = ".hone"

// DigestOfValues identifies some values, which must be encodable as JSON.
func DigestOfValues(values ...any) string {
	text, _ := json.Marshal(values)
	return fmt.Sprintf("%.16x", sha256.Sum256(text))
}

// ReadState reads a JSON file of the state folder, if it exists.
func (p *Project) ReadState(name string, value any) error {
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, value)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read %s: %w; delete it to start new campaigns", p.Path(name), err)
	}
	return nil
}

// WriteState replaces a JSON file of the state folder.
func WriteState(name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return renameio.WriteFile(name, text, 0o644)
}

// FirstChanged returns a key of digests that is missing or different among the others, or "".
func FirstChanged(digests, others map[string]string) string {
	name, _ := lists.First(lists.SortedKeys(digests), func(name string) bool { return digests[name] != others[name] })
	return name
}

// FirstEdited is like FirstChanged, but ignores missing keys.
func FirstEdited(digests, others map[string]string) string {
	name, _ := lists.First(lists.SortedKeys(digests), func(name string) bool {
		return others[name] != "" && digests[name] != others[name]
	})
	return name
}
