package project

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// Root returns the folder of the project that contains the working directory. It is "." in a project's own folder, and
// outside any project.
func Root() string {
	dir, err := os.Getwd()
	if err != nil || isRoot(".") {
		return "."
	}
	for !isRoot(dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}

	// Another user's state in a shared folder, such as /tmp, could direct commands to any server.
	info, err := os.Lstat(filepath.Join(dir, StateDir))
	if err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return "."
	}
	return dir
}

// InRoot returns the path of a project's file, for commands that also work in its subfolders.
func InRoot(name string) string { return filepath.Join(Root(), name) }

func isRoot(dir string) bool { return Exists(filepath.Join(dir, StateDir)) || IsIn(dir) }

// IsIn reports whether a folder has the files of a project.
func IsIn(dir string) bool {
	hasAny := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return Exists(filepath.Join(dir, name)) })
	}
	hasScripts := hasAny("generator.py") && hasAny("campaign.yaml", "campaign.yml")
	return hasScripts || hasAny("hone.yaml", "hone.yml")
}
