// Package gitignore keeps the secrets and the real data that Hone writes out of the user's Git repository.
//
// Its functions ignore failures to write the file .gitignore, because a server must start even on a full disk.
package gitignore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/filetree"
)

// File is the name of the file with Git's rules.
const File = ".gitignore"

// Everything is the content of that file in one of Hone's folders.
const Everything = "*\n"

// All makes Git ignore one of Hone's folders. It keeps an existing file of rules, with which a user may share the folder.
func All(dir string) {
	if path := filepath.Join(dir, File); !filetree.Exists(path) && !IsUsers(dir) {
		_ = os.WriteFile(path, []byte(Everything), 0o644)
	}
}

// IsUsers reports whether a folder is the working directory or the root of a repository, where the user may add files.
func IsUsers(dir string) bool {
	info, _ := os.Stat(dir) // a missing folder is the same as no other
	working, _ := os.Stat(".")
	return os.SameFile(info, working) || filetree.Exists(filepath.Join(dir, ".git"))
}

// Entries makes Git ignore some entries of a folder that also has the user's files. They may have wildcards.
func Entries(dir string, names ...string) {
	path := filepath.Join(dir, File)
	content, _ := os.ReadFile(path) // it may not exist
	rules := strings.Fields(string(content))

	added := ""
	for _, name := range names {
		if !slices.Contains(rules, "/"+name) && !slices.Contains(rules, "*") {
			added += "/" + name + "\n"
		}
	}
	if added == "" {
		return
	}
	if len(content) > 0 && !strings.HasSuffix(string(content), "\n") {
		added = "\n" + added
	}

	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		_, _ = file.WriteString(added)
		_ = file.Close()
	}
}
