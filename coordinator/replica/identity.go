package replica

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hone/loop"
)

// A node's identity is in three small files of its data directory. "cluster" has the cluster's ID, followed by the word
// "joined" unless this node founded the cluster. "name" has the node's name. "instance" has a random ID, which tells
// this directory from an earlier or later one of the same name.

// membership returns the ID of the cluster that a data directory belongs to. A new directory is assigned to the cluster
// join or, if that is empty, to a new cluster. Whether the node joined is stored too, because a joining node with an
// empty log must never bootstrap a second cluster with the same ID.
func membership(dir, join string) (id string, joined bool, err error) {
	path := filepath.Join(dir, "cluster")
	id, joined, err = readMembership(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if segments, _ := filepath.Glob(filepath.Join(dir, "log", "*.wal")); len(segments) > 0 {
			return "", false, fmt.Errorf(
				"open node: %s is missing, but there is a log beside it: restore the file, or empty the directory and let the node join again", path)
		}
		if join == "" {
			id, err = loadOrCreateID(path)
			return id, false, err
		}
		return join, true, replaceFile(path, []byte(join+" joined\n"))
	}

	if err != nil {
		return "", false, openError(err)
	}

	if join != "" && id != join {
		return "", false, loop.Conflict("join",
			"%s belongs to cluster %s, but the cluster to join is %s: use a --data that is empty or belongs to that cluster",
			dir, id, join)
	}
	return id, joined, nil
}

// readMembership is membership for a directory that already belongs to a cluster.
func readMembership(dir string) (id string, joined bool, err error) {
	path := filepath.Join(dir, "cluster")
	text, err := os.ReadFile(path)
	if err != nil {
		return "", false, err
	}

	words := strings.Fields(string(text))
	joined = len(words) == 2 && words[1] == "joined"
	if len(words) != 1 && !joined {
		return "", false, fmt.Errorf(
			"%s does not say to which cluster the node belongs: restore the file, or empty the directory and let the node join again", path)
	}
	return words[0], joined, nil
}

// instance returns the instance ID of a data directory, and checks the node's name: a renamed node would not be a
// member of its own Raft configuration.
func instance(dir, name string) (string, error) {
	if err := pinName(filepath.Join(dir, "name"), name); err != nil {
		return "", err
	}
	return loadOrCreateID(filepath.Join(dir, "instance"))
}

// pinName stores a name in a new file, or rejects a name that differs from the stored one.
func pinName(path, name string) error {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return replaceFile(path, []byte(name+"\n"))
	}
	if err != nil {
		return err
	}
	if stored := strings.TrimSpace(string(content)); stored != name {
		return loop.Conflict("node", "%s belongs to node %s, not %s: pass --node %s, or choose another --data",
			filepath.Dir(path), stored, name, stored)
	}
	return nil
}

// loadOrCreateID reads a random ID from a file, creating the file if necessary.
func loadOrCreateID(path string) (string, error) {
	id, err := os.ReadFile(path)
	if err == nil {
		return strings.TrimSpace(string(id)), nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	newID := randomHex(16)
	return newID, replaceFile(path, []byte(newID+"\n"))
}

func randomHex(bytes int) string {
	b := make([]byte, bytes)
	rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// successorID returns a new ID for a cluster restored from a snapshot of another. It differs from the IDs of the
// original and of other restored clusters, but shares their prefix, so that a lake that has changed owner still matches
// older snapshots.
func successorID(cluster string) string { return originalID(cluster) + "." + randomHex(8) }

// originalID returns the ID of the first cluster in a chain of restores.
func originalID(cluster string) string {
	first, _, _ := strings.Cut(cluster, ".")
	return first
}
