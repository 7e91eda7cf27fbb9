package tracker

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hone/internal/lists"
)

// An event file is a sequence of TFRecords: a length of 8 bytes, its checksum, an Event, and that one's checksum.
const (
	checksumBytes    = 4
	eventHeaderBytes = 8 + checksumBytes
)

// The numbers of fields and types in TensorBoard's event.proto, summary.proto, tensor.proto and types.proto.
const (
	eventTime    = 1
	eventSummary = 5
	summaryValue = 1

	valueTag    = 1
	valueSimple = 2
	valueTensor = 8

	tensorType    = 1
	tensorShape   = 2
	tensorContent = 4
	tensorFloats  = 5
	tensorDoubles = 6

	typeFloat  = 1
	typeDouble = 2
)

const tensorBoard = "TensorBoard"

// eventFileName recognises a file even if it is empty or damaged.
var eventFileName = regexp.MustCompile(`events\.out\.tfevents\.\d+[^/]*$`)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func maskedChecksum(data []byte) uint32 {
	return bits.RotateLeft32(crc32.Checksum(data, castagnoli), -15) + 0xa282ead8
}

func endsInItsChecksum(data []byte) bool {
	end := len(data) - checksumBytes
	return maskedChecksum(data[:end]) == binary.LittleEndian.Uint32(data[end:])
}

func isEventHeader(start []byte) bool {
	return len(start) >= eventHeaderBytes && endsInItsChecksum(start[:eventHeaderBytes])
}

func nextEvent(file *recordFile) (message, error) {
	header, err := file.take(eventHeaderBytes)
	if err != nil {
		return nil, err
	}
	if !isEventHeader(header) {
		return nil, file.badHeader(header)
	}

	length := min(binary.LittleEndian.Uint64(header), file.size) // so that the sum cannot overflow
	record, err := file.take(length + checksumBytes)
	if err != nil {
		return nil, err
	}
	if !endsInItsChecksum(record) {
		return nil, errChecksum
	}
	return record[:length], nil
}

func readEvents(ctx context.Context, path string) ([]*Run, error) {
	folder := filepath.Dir(path)
	run := newRun(tensorBoard, folder, filepath.Base(folder))

	err := run.readRecords(ctx, path, nextEvent, func(event message) {
		time, _ := event.get(eventTime).float()
		for value := range event.get(eventSummary).all(summaryValue) {
			tag := string(value.get(valueTag))
			if strings.HasPrefix(tag, "_hparams_/") {
				run.HasHyperparameters = true
			} else if number, isScalar := scalarOf(value); isScalar {
				run.Scalars[tag] = Scalar{Value: number, time: time}
			}
		}
	})
	return []*Run{run}, err
}

// JoinCurves returns runs in which the curves of add_scalars belong to the run that has logged them. That function
// writes the curve KEY of a chart TAG into the subfolder TAG_KEY. It becomes the scalar TAG/KEY.
func JoinCurves(runs []*Run) []*Run {
	joined := map[string]*Run{}
	for _, run := range runs {
		part := *run
		tag := lists.SortedKeys(run.Scalars)[0]
		key, isCurve := strings.CutPrefix(run.Name, strings.ReplaceAll(tag, "/", "_")+"_")
		if isCurve && len(run.Scalars) == 1 && run.Tracker == tensorBoard {
			part.ID = filepath.Dir(run.ID)
			part.Name = filepath.Base(part.ID)
			part.Scalars = map[string]Scalar{tag + "/" + key: run.Scalars[tag]}
		}

		if joined[part.ID] == nil {
			joined[part.ID] = newRun(part.Tracker, part.ID, part.Name)
		}
		joined[part.ID].merge(&part)
	}
	return lists.SortedValues(joined)
}

// scalarOf returns the number of a summary's value. PyTorch writes a plain one, and TensorFlow 2 a tensor of rank 0.
func scalarOf(value message) (float64, bool) {
	tensor := value.get(valueTensor)
	if tensor == nil {
		return value.get(valueSimple).float()
	}

	kind := tensor.get(tensorType).integer()
	if (kind != typeFloat && kind != typeDouble) || len(tensor.get(tensorShape)) > 0 {
		return 0, false
	}
	return slices.Concat(tensor.get(tensorContent), tensor.get(tensorFloats), tensor.get(tensorDoubles)).float()
}
