package cachefile

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"hash/crc32"
	"os"

	"github.com/google/renameio/v2"
)

// A file has a gob, and then a checksum of the version and that gob.
const checksumBytes = 4

func checksum(version string, encoded []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE([]byte(version)), crc32.IEEETable, encoded)
}

// Load returns the value that [Save] has stored with the same version, or else the zero value.
func Load[T any](path, version string) T {
	var value, none T
	content, _ := os.ReadFile(path)
	end := len(content) - checksumBytes
	if end < 0 || binary.BigEndian.Uint32(content[end:]) != checksum(version, content[:end]) {
		return none
	}
	if err := gob.NewDecoder(bytes.NewReader(content[:end])).Decode(&value); err != nil {
		return none
	}
	return value
}

// Save replaces a file, unless its path is "". version names the program that has computed the value.
func Save(path, version string, value any) {
	if path == "" {
		return
	}
	var encoded bytes.Buffer
	err := gob.NewEncoder(&encoded).Encode(value)
	if err == nil {
		content := binary.BigEndian.AppendUint32(encoded.Bytes(), checksum(version, encoded.Bytes()))
		err = renameio.WriteFile(path, content, 0o600)
	}
	if err != nil {
		_ = os.Remove(path)
	}
}
