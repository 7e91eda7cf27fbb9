package tracker

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"path/filepath"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// After its header, a .wandb file is a log of LevelDB: records are cut into chunks, which do not cross blocks. A chunk
// begins with a checksum, a length of 2 bytes, and its kind.
const (
	wandbHeader      = ":W&B\xe1\xbe\x00"
	blockBytes       = 32 << 10
	chunkHeaderBytes = 7

	onlyChunk = 1
	lastChunk = 4
)

// The numbers of fields in wandb_internal.proto.
const (
	recordHistory = 2
	recordSummary = 3
	recordRun     = 17
	runName       = 8
	listItem      = 1 // of a history's row, and of a summary's update

	itemKey       = 1
	itemNestedKey = 2
	itemInteger   = 5
	itemNumber    = 6
	itemJSON      = 16
)

func nextWandBRecord(file *recordFile) (record message, _ error) {
	if file.offset == 0 {
		header, err := file.take(uint64(len(wandbHeader)))
		if err == nil && string(header) != wandbHeader {
			err = errors.New("it is in no format of W&B that Hone knows: save dict(run.summary) as JSON, and name that")
		}
		return nil, err
	}

	for {
		chunk, kind, err := nextChunk(file)
		record = append(record, chunk...)
		if err != nil || kind == onlyChunk || kind == lastChunk {
			return record, err
		}
	}
}

func nextChunk(file *recordFile) (chunk []byte, kind byte, _ error) {
	if padding := blockBytes - file.offset%blockBytes; padding < chunkHeaderBytes {
		if _, err := file.take(padding); err != nil {
			return nil, 0, err
		}
	}

	room := blockBytes - file.offset%blockBytes - chunkHeaderBytes
	header, err := file.take(chunkHeaderBytes)
	if err != nil {
		return nil, 0, err
	}
	checksum := binary.LittleEndian.Uint32(header)
	length := uint64(binary.LittleEndian.Uint16(header[checksumBytes:]))
	kind = header[chunkHeaderBytes-1]
	if kind < onlyChunk || kind > lastChunk || length > room {
		return nil, 0, file.badHeader(header)
	}

	chunk, err = file.take(length)
	if err == nil && crc32.Update(crc32.ChecksumIEEE([]byte{kind}), crc32.IEEETable, chunk) != checksum {
		err = errChecksum
	}
	return chunk, kind, err
}

func readWandB(ctx context.Context, path string) ([]*Run, error) {
	id := strings.TrimPrefix(strings.TrimSuffix(filepath.Base(path), ".wandb"), "run-")
	run := newRun("W&B", id, id)

	history := map[string]float64{}
	values := map[string]float64{}
	err := run.readRecords(ctx, path, nextWandBRecord, func(record message) {
		run.Name = cmp.Or(string(record.get(recordRun).get(runName)), run.Name)
		addItems(history, record.get(recordHistory))
		addItems(values, record.get(recordSummary))
	})

	// The summary may have a metric's best value, so it counts only for what the history lacks.
	maps.Copy(values, history)
	for name, value := range values {
		if !strings.HasPrefix(name, "_") {
			run.Scalars[name] = Scalar{Value: value, time: values["_timestamp"]}
		}
	}
	return []*Run{run}, err
}

// addItems adds the numbers of a history's row or a summary's update. Nested keys are joined by points.
func addItems(values map[string]float64, list message) {
	for item := range list.all(listItem) {
		var keys []string
		for key := range item.all(itemNestedKey) {
			keys = append(keys, string(key))
		}
		if number, isNumber := numberOf(item); isNumber {
			values[cmp.Or(string(item.get(itemKey)), strings.Join(keys, "."))] = number
		}
	}
}

func numberOf(item message) (float64, bool) {
	if text := item.get(itemJSON); text != nil {
		number, err := strconv.ParseFloat(string(text), 64)
		return number, err == nil
	}
	if integer := item.get(itemInteger); integer != nil {
		return float64(protowire.DecodeZigZag(integer.integer())), true
	}
	return item.get(itemNumber).float()
}
