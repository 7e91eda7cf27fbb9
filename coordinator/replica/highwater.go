package replica

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"sync"
)

// highWaterMark is a file that records the last log index known to be on disk. It is written after the log and without
// fsync, so after a power loss it may be too low but never too high. Writes alternate between two slots, so that one
// survives a torn write.
type highWaterMark struct {
	mu     sync.Mutex
	file   *os.File
	last   uint64
	writes int64
}

// slotSize is the size of a slot: a log index and its checksum.
const slotSize = 8 + 4

func openHighWaterMark(path string) (_ *highWaterMark, err error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = file.Close() // nothing was written to it
		}
	}()
	var slots [2 * slotSize]byte
	n, err := file.ReadAt(slots[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	r := &highWaterMark{file: file}
	// After a power loss, the file may have its size but only zeros.
	valid := slots == [2 * slotSize]byte{}
	for i := range int64(2) {
		s := slots[i*slotSize : (i+1)*slotSize]
		if n < int(i+1)*slotSize {
			continue
		}
		if [slotSize]byte(s) == [slotSize]byte{} { // never written, or lost in a power failure
			valid = true
			continue
		}
		if binary.BigEndian.Uint32(s[8:]) != crc32.Checksum(s[:8], castagnoli) {
			continue
		}
		if index := binary.BigEndian.Uint64(s); index > r.last {
			r.last, r.writes = index, i+1
		}
		valid = true
	}
	if !valid {
		return nil, corrupt(path, errors.New("both of its slots are corrupt"))
	}
	return r, nil
}

func (r *highWaterMark) index() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

func (r *highWaterMark) advance(to uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.write(to)
}

// lower durably lowers the mark. It must be called before the log's tail is truncated.
func (r *highWaterMark) lower(to uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if to >= r.last {
		return nil
	}
	// Write both slots, because the greater one counts.
	for range 2 {
		if err := r.write(to); err != nil {
			return err
		}
	}
	return r.file.Sync()
}

func (r *highWaterMark) write(index uint64) error {
	var s [slotSize]byte
	binary.BigEndian.PutUint64(s[:], index)
	binary.BigEndian.PutUint32(s[8:], crc32.Checksum(s[:8], castagnoli))
	if _, err := r.file.WriteAt(s[:], r.writes%2*slotSize); err != nil {
		return err
	}
	r.writes++
	r.last = index
	return nil
}

func (r *highWaterMark) Close() error { return r.file.Close() }
