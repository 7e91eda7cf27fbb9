package buildinfo

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"sync"

	root "hone"
)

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

var packageVersion = regexp.MustCompile(`(?m)^__version__ = "(.+)"$`)

// Current returns the description of this binary.
var Current = sync.OnceValue(func() Build {
	b := Build{Commit: commit, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	if source, err := root.Python.ReadFile("python/src/hone/__init__.py"); err == nil {
		if found := packageVersion.FindSubmatch(source); found != nil {
			b.Version = string(found[1])
		}
	}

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
