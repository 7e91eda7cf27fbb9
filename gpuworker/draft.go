package gpuworker

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"hone/loop"
	loopsample "hone/loop/sample"
)

// maxReorderBytes limits the memory of a unit's samples that were emitted out of order. Further ones wait on disk.
const maxReorderBytes = 32 << 20

// draft is a bundle under construction: the tar archive of a unit's samples, in index order. A generator may emit
// samples in any order and from any goroutine, so a sample that arrives early is buffered until its predecessors have
// been written.
type draft struct {
	unit loop.Unit
	dir  string
	// wasInterrupted means that Make has ended early, but has not doubted the samples that it had emitted.
	wasInterrupted bool

	mu              sync.Mutex
	file            io.WriteCloser
	rows            []loop.Staged // one for each sample written to file
	outOfOrder      map[uint64]pendingSample
	outOfOrderBytes int64 // size of those of outOfOrder that are in memory
	size            int64 // bytes written to file
	// madeBytes is the size of the made samples, of which there are made, including one that could not be written.
	madeBytes, made int64
	// failed is how many of the samples the generator could not make.
	failed int
	// lastEmit is when the latest sample was emitted.
	lastEmit time.Time
	// err is the first error, and is final.
	err    error
	closed bool
	// block is the size of the campaign's blocks.
	block int
}

// pendingSample is an emitted sample that is not in the bundle yet.
type pendingSample struct {
	// path is the file that has the bytes, if they are not in memory.
	bytes  []byte
	path   string
	digest loop.Digest
	// failure is the sample's error, if it has no bytes.
	failure string
}

func newDraft(u loop.Unit, dir string, file io.WriteCloser) *draft {
	return &draft{unit: u, dir: dir, file: file, outOfOrder: make(map[uint64]pendingSample)}
}

func (d *draft) setBlock(size int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.block = size
}

// emit adds one sample.
func (d *draft) emit(index uint64, members []loop.Member) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.record(index, members, "")
}

// record adds a sample unless the draft has ended, and returns the draft's error. The caller holds the lock.
func (d *draft) record(index uint64, members []loop.Member, failure string) error {
	switch {
	case d.err != nil:
	case d.closed:
		return errors.New("emitted after Make had returned")
	default:
		d.err = d.add(index, members, failure)
		d.lastEmit = time.Now()
	}
	return d.err
}

// fail adds a sample that could not be made. If all samples fail, the unit fails, unless the generator is known
// to work.
func (d *draft) fail(index uint64, cause error, generatorWorks bool) error {
	failure := strings.ToValidUTF8(cause.Error(), "?")
	if len(failure) > loop.MaxSampleError {
		failure = strings.ToValidUTF8(failure[:loop.MaxSampleError], "")
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	if err := d.record(index, nil, cmp.Or(failure, noReason)); err != nil {
		return err
	}

	d.failed++
	if d.failed == d.unit.Count && !generatorWorks {
		d.err = fmt.Errorf("sample %d: %w", index, cause)
	}
	return d.err
}

// skip adds a sample that is not made, for a cause that does not suggest a broken generator.
func (d *draft) skip(index uint64, cause error) error {
	return d.fail(index, cause, true /* generatorWorks */)
}

// abort fails the unit, and returns its first error.
func (d *draft) abort(cause error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.err = cmp.Or(d.err, cause)
	return d.err
}

// add writes or buffers a sample: its members or, if it could not be made, the failure. The caller holds the lock.
func (d *draft) add(index uint64, members []loop.Member, failure string) (err error) {
	if index < d.unit.First || index >= d.unit.First+uint64(d.unit.Count) {
		return fmt.Errorf("emitted index %d; the unit has %d to %d",
			index, d.unit.First, d.unit.First+uint64(d.unit.Count)-1)
	}

	next := d.unit.First + uint64(len(d.rows))
	if _, twice := d.outOfOrder[index]; twice || index < next {
		return fmt.Errorf("emitted index %d twice", index)
	}

	sample := pendingSample{failure: failure}
	if failure == "" {
		name := d.unit.Name(int(index - d.unit.First))
		sample.bytes, sample.digest, err = loopsample.AppendSample(nil, name.Key(), members)
		if err != nil {
			return fmt.Errorf("sample %s: %w", name.Key(), err)
		}
		d.made++
		d.madeBytes += int64(len(sample.bytes))
	}

	if index > next {
		return d.buffer(index, sample)
	}

	// Write this sample, and then the buffered samples that follow it without a gap.
	for {
		if _, err := d.file.Write(sample.bytes); err != nil {
			return fmt.Errorf("bundle: %w", err)
		}

		d.rows = append(d.rows, loop.Staged{
			Index:  index,
			Digest: sample.digest,
			Offset: d.size,
			Length: int64(len(sample.bytes)),
			Error:  sample.failure,
		})

		d.size += int64(len(sample.bytes))
		index++
		if _, isBuffered := d.outOfOrder[index]; !isBuffered {
			return nil
		}

		sample, err = d.unbuffer(index)
		if err != nil {
			return fmt.Errorf("bundle: %w", err)
		}
	}
}

// buffer keeps a sample until its predecessors have been written. The caller holds the lock.
func (d *draft) buffer(index uint64, sample pendingSample) error {
	if d.outOfOrderBytes+int64(len(sample.bytes)) > maxReorderBytes {
		sample.path = filepath.Join(d.dir, fmt.Sprint("early-", index))
		if err := os.WriteFile(sample.path, sample.bytes, 0o640); err != nil {
			return fmt.Errorf("bundle: %w", err)
		}
		sample.bytes = nil
	}

	d.outOfOrder[index] = sample
	d.outOfOrderBytes += int64(len(sample.bytes))
	return nil
}

// unbuffer removes a buffered sample, and returns it with its bytes. The caller holds the lock.
func (d *draft) unbuffer(index uint64) (sample pendingSample, err error) {
	sample = d.outOfOrder[index]
	delete(d.outOfOrder, index)
	d.outOfOrderBytes -= int64(len(sample.bytes))
	if sample.path == "" {
		return sample, nil
	}

	sample.bytes, err = os.ReadFile(sample.path)
	return sample, errors.Join(err, os.Remove(sample.path))
}

// emitted returns the number of samples so far, and the time of the latest.
func (d *draft) emitted() (samples int, lastEmit time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.rows) + len(d.outOfOrder), d.lastEmit
}

// sampleBytes returns the mean size of the samples so far, or 0 if there is none.
func (d *draft) sampleBytes() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.madeBytes / max(d.made, 1)
}

// close rejects all further samples; emit returns cause from now on.
func (d *draft) close(cause error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	d.err = cmp.Or(d.err, cause)
}

// complete ends emission and returns an error if it failed or is incomplete.
func (d *draft) complete() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	if d.err == nil && len(d.rows) != d.unit.Count {
		d.err = fmt.Errorf("emitted %d of %d samples", len(d.rows)+len(d.outOfOrder), d.unit.Count)
	}
	return d.err
}

// finish terminates the tar archive and syncs it to disk. It is called after complete.
func (d *draft) finish() (rows []loop.Staged, size int64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.err != nil {
		return nil, 0, d.err
	}

	end := loopsample.AppendEnd(nil)
	_, err = d.file.Write(end)
	if f, ok := d.file.(*os.File); ok && err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = d.file.Close()
	}
	if err != nil {
		return nil, 0, fmt.Errorf("bundle: %w", err)
	}
	return d.rows, d.size + int64(len(end)), nil
}

// discard removes a draft's remaining files. A draft that was moved into the spool has none.
func (d *draft) discard() {
	d.close(errors.New("emitted after Make had returned"))
	d.mu.Lock()
	defer d.mu.Unlock()
	_ = d.file.Close()      // closed already, if all went well
	_ = os.RemoveAll(d.dir) // renamed already, if all went well
}
