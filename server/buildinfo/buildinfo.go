package buildinfo

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
)

// release equals the versions of the Python package and of the chart, which a test checks.
const release = "0.9.0"

// commit is set by deploy/build for sources outside a git repository, such as an sdist.
var commit string

// Build identifies the sources and toolchain of this binary.
type Build struct {
	Version  string `json:"version"`            // the release, shared with the Python package
	Commit   string `json:"commit,omitempty"`   // empty if unknown
	Modified bool   `json:"modified,omitempty"` // the sources differed from the commit
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Current returns the description of this binary.
var Current = sync.OnceValue(func() Build {
	b := Build{Version: release, Commit: commit, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				b.Commit = s.Value
			case "vcs.modified":
				b.Modified = s.Value == "true"
			}
		}
	}
	return b
})

// Version returns the short commit hash that identifies this build, or else the release.
func Version() string {
	b := Current()
	if len(b.Commit) >= 12 {
		return b.Commit[:12]
	}
	return b.Version
}

func (b Build) String() string {
	text := "hone " + b.Version
	if b.Commit != "" {
		text += ", commit " + b.Commit[:min(len(b.Commit), 12)]
	}
	if b.Modified {
		text += " with changes"
	}
	return fmt.Sprintf("%s, %s, %s", text, b.Platform, b.Go)
}
