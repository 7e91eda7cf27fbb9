package gpuworker

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"hone/loop"
)

const pacesFile = "paces.json"

// loadPaces loads the throughput that the directory's previous agent measured. It is only an optimisation:
// unreadable values are measured again.
func (s *spool) loadPaces(log *slog.Logger) loop.Paces {
	var paces loop.Paces
	b, err := os.ReadFile(filepath.Join(s.dir, pacesFile))
	if err == nil {
		err = json.Unmarshal(b, &paces)
	}

	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			log.Info("cannot read the saved throughput", "error", err)
		}
		return nil
	}
	paces = slices.DeleteFunc(paces, func(p loop.Pace) bool { return p.Validate() != nil })
	return paces[max(0, len(paces)-loop.MaxPaces):]
}

// savePaces saves the measured throughput for the next agent.
func (s *spool) savePaces(paces loop.Paces, log *slog.Logger) {
	if len(paces) == 0 {
		return
	}
	b, err := json.Marshal(paces)
	if err == nil {
		err = os.WriteFile(filepath.Join(s.dir, pacesFile), b, 0o600)
	}
	if err != nil {
		log.Warn("cannot save the measured throughput", "error", err)
	}
}
