// Package private closes the folders that have real data to the other users of a machine (C39).
//
// Only a folder's own mode changes. The files within it keep theirs, so one chgrp and one chmod share the folder.
package private

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"hone/internal/filetree"
	"hone/internal/gitignore"
)

// Readers says who may still enter a folder, besides its owner.
type Readers int

const (
	// Owner admits nobody else.
	Owner Readers = iota
	// ChosenGroup admits the folder's group only if a person has arranged that, because a user's default group may have
	// all users of the machine. The signs are another group, the setgid bit, or a mode that excludes other users already.
	ChosenGroup
	// Group admits the folder's group. It is for the folders in which people label.
	Group
)

const (
	groupBits fs.FileMode = 0o070
	otherBits fs.FileMode = 0o007
)

// MkdirAll creates a folder for real data, or closes the one that exists. New parents get the usual mode.
func MkdirAll(dir string, readers Readers) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	_ = Close(dir, readers) // some file systems have no modes, and another user may own the folder
	return nil
}

// MkdirNamed creates a folder that the user has named, closes it to all but its group, and hides it from Git. A folder
// with the user's own files stays as it is, so the caller must write files that other users cannot read.
func MkdirNamed(dir string) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	if len(filetree.Entries(dir)) == 0 {
		gitignore.All(dir)
	}
	if rules, _ := os.ReadFile(filepath.Join(dir, gitignore.File)); string(rules) == gitignore.Everything {
		return MkdirAll(dir, Group)
	}
	return nil
}

// Close closes a folder, if it exists. It never widens a mode, and leaves a public folder such as /tmp alone.
func Close(dir string, readers Readers) error {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	mode := info.Mode() &^ otherBits
	if readers == Owner || (readers == ChosenGroup && !hasChosenGroup(info)) {
		mode &^= groupBits
	}
	isPublic := info.Mode()&fs.ModeSticky != 0 && info.Mode()&otherBits == otherBits
	if mode == info.Mode() || isPublic {
		return nil
	}
	return os.Chmod(dir, mode)
}

func hasChosenGroup(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	hasOtherGroup := ok && int(stat.Gid) != os.Getegid()
	return hasOtherGroup || info.Mode()&fs.ModeSetgid != 0 || info.Mode()&otherBits == 0
}
