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
	writes int64 // its parity selects the slot of the next write
}

// slotSize is the size of a slot: a log index in 8 bytes, and its CRC-32C in 4, both big-endian.
const slotSize = 8 + 4

// openHighWaterMark opens or creates the file. It fails only if no slot is intact or unwritten.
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
	size, err := file.ReadAt(slots[:], 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}

	m := &highWaterMark{file: file}

	// A new file is empty, and after a power loss it may have its size but only zeros. Both leave slots zeroed.
	valid := slots == [2 * slotSize]byte{}

	// Take the greater index of the intact slots, and make the next write go to the other slot.
	for i := range int64(2) {
		slot := slots[i*slotSize : (i+1)*slotSize]
		if size < int(i+1)*slotSize { // the file ends before the slot does
			continue
		}
		if [slotSize]byte(slot) == [slotSize]byte{} { // never written, or lost in a power failure
			valid = true
			continue
		}
		if binary.BigEndian.Uint32(slot[8:]) != crc32.Checksum(slot[:8], castagnoli) {
			continue
		}
		if index := binary.BigEndian.Uint64(slot); index > m.last {
			m.last = index
			m.writes = i + 1
		}
		valid = true
	}

	if !valid {
		return nil, corrupt(path, errors.New("both of its slots are corrupt"))
	}
	return m, nil
}

func (m *highWaterMark) index() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// advance raises the mark, without fsync. The log must be on disk up to that index.
func (m *highWaterMark) advance(to uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.write(to)
}

// lower durably lowers the mark. It must be called before the log's tail is truncated.
func (m *highWaterMark) lower(to uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if to >= m.last {
		return nil
	}

	// Write both slots, because the greater one counts.
	for range 2 {
		if err := m.write(to); err != nil {
			return err
		}
	}
	return m.file.Sync()
}

// write stores an index in the next slot, without fsync. The caller must hold mu.
func (m *highWaterMark) write(index uint64) error {
	var slot [slotSize]byte
	binary.BigEndian.PutUint64(slot[:], index)
	binary.BigEndian.PutUint32(slot[8:], crc32.Checksum(slot[:8], castagnoli))
	offset := (m.writes % 2) * slotSize
	if _, err := m.file.WriteAt(slot[:], offset); err != nil {
		return err
	}
	m.writes++
	m.last = index
	return nil
}

func (m *highWaterMark) Close() error { return m.file.Close() }
