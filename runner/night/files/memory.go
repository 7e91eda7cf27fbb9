package files

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"

	"github.com/google/renameio/v2"

	"hone/dataset/files/importing/folder"
	"hone/internal/filetree"
)

// This file remembers the files that nights have seen in a camera's folder. A night reads only the files that it takes,
// so only those are known by their content. The others are known by what a move or a restored backup leaves unchanged.

// maxAbsent is the number of records that are kept of files which are not in the folder. It applies once to the files
// that were read, and once to the others, which may be far more.
const maxAbsent = 100_000

// key is the start of a SHA-256. It is 0 if it is unknown.
type key uint64

func keyOf(digest [sha256.Size]byte) key { return key(binary.BigEndian.Uint64(digest[:])) }

func keyOfValues(values ...any) key { return keyOf(sha256.Sum256(fmt.Append(nil, values...))) }

// stampOf identifies a file for as long as it is neither changed nor moved. The state of 0.7 has the same stamps.
func stampOf(name string, file filetree.Stamp) key {
	return keyOfValues(name, "/", file.Size, file.Modified)
}

func parseKey(text string) key {
	number, _ := strconv.ParseUint(text, 16, 64) // 0 matches no file
	return key(number)
}

// record describes a file that a night has seen.
type record struct {
	stamp key
	// content is set if the file was read. Otherwise, moved outlasts a move, and restored a new time of modification.
	content, moved, restored key
}

const recordBytes = 32

// unreadRecord returns the record of a file that no night has read.
func unreadRecord(p *photograph) record {
	r := record{stamp: p.stamp, moved: keyOfValues(p.date.day, "/", path.Base(p.name), "/", p.file.Size, p.file.Modified)}
	if !slices.Contains([]string{"bmp", "tif", "tiff"}, folder.Type(p.name)) { // all of a camera's files may have one size
		r.restored = keyOfValues("/", p.name, "/", p.file.Size)
	}
	return r
}

// memory has the records of all files in the folder, and those of the newest files that have left it.
type memory struct {
	// earlier has the newest records first, and added has tonight's.
	earlier, added []record
	// isPresent has an entry for the stamp of each earlier record.
	isPresent map[key]bool
	// known has the earlier records' other keys, and the contents of tonight's.
	known map[key]bool
}

// readMemory returns an empty memory if the file is missing.
func readMemory(file string) (*memory, error) {
	stored, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	count := len(stored) / recordBytes
	m := &memory{earlier: make([]record, count), isPresent: make(map[key]bool, count), known: make(map[key]bool, count)}
	for i := range m.earlier {
		field := func(n int) key { return key(binary.BigEndian.Uint64(stored[i*recordBytes+8*n:])) }
		r := record{stamp: field(0), content: field(1), moved: field(2), restored: field(3)}
		m.earlier[i] = r
		m.isPresent[r.stamp] = false
		m.known[r.content] = true
		m.known[r.moved] = true
		m.known[r.restored] = true
	}
	delete(m.known, 0)
	return m, nil
}

// meet notes that the folder has a file, and reports whether an earlier night has seen it there.
func (m *memory) meet(stamp key) bool {
	_, isSeen := m.isPresent[stamp]
	if isSeen {
		m.isPresent[stamp] = true
	}
	return isSeen
}

func (m *memory) add(r record) {
	m.added = append(m.added, r)
	if r.content != 0 {
		m.known[r.content] = true
	}
}

func (m *memory) write(file string) error {
	stored := make([]byte, 0, recordBytes*(len(m.added)+len(m.earlier)))
	store := func(r record) {
		for _, field := range [...]key{r.stamp, r.content, r.moved, r.restored} {
			stored = binary.BigEndian.AppendUint64(stored, uint64(field))
		}
	}
	for _, r := range m.added {
		store(r)
	}

	absent := map[bool]int{} // by whether the file was read
	for _, r := range m.earlier {
		wasRead := r.content != 0
		if !m.isPresent[r.stamp] {
			absent[wasRead]++
		}
		if m.isPresent[r.stamp] || absent[wasRead] <= maxAbsent {
			store(r)
		}
	}
	return renameio.WriteFile(file, stored, 0o644)
}
