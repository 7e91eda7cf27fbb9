package export

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"

	"hone/api"
)

// formats maps each export format's name to its implementation.
var formats = map[string]format{
	"webdataset": {ext: "tar", begin: beginWebDataset},
	"parquet":    {ext: "parquet", table: true, begin: beginParquet},
	"jsonl":      {ext: "jsonl", begin: beginJSONLines},
	imageFolder:  {ext: "ndjson", begin: beginImages, finish: finishImageFolder},
	plainFiles:   {ext: "ndjson", begin: beginFiles, finish: finishFiles},
	"coco":       {ext: "ndjson", begin: beginImages, finish: finishCOCO},
	"yolo":       {ext: "ndjson", begin: beginImages, finish: finishYOLO},
	"yolo-seg":   {ext: "ndjson", begin: beginImages, finish: finishYOLO, polygons: true},
}

// format describes how the shards of an export format are written.
type format struct {
	ext string
	// table is set if every shard has a column for each member that any sample has.
	table bool
	// polygons is set if YOLO labels have the outlines of masks.
	polygons bool
	// begin returns the writer for a new shard.
	begin func(out io.Writer, e *Export) shardWriter
	// finish is set for formats that store one file per sample and whose shards only list those files. It writes the
	// annotation files after the last shard.
	finish func(context.Context, *Export) error
}

// shardWriter writes the samples of one shard, a group at a time.
type shardWriter interface {
	// write writes a non-empty group. members lists the members of all samples so far. It returns errLateMember if the
	// shard's columns are already fixed and lack one of them.
	write(group []entry, members []string) error
	// end writes the shard's trailer. It returns the format-specific fields of the Shard: the member types, and the
	// bytes stored outside the shard file.
	end() (Shard, error)
}

// entry is a sample waiting to be written to a shard.
type entry struct {
	row    *api.Row
	sample *api.Sample
}

// A group is buffered in memory and flushed when it reaches either limit.
const (
	groupSamples = 4096
	groupBytes   = 32 << 20
)

// writeBuffer is the size of a write to a shard or the listing, in bytes.
const writeBuffer = 256 << 10

var (
	// errNameClash means that a member's name collides with another column or with Hone's metadata member.
	errNameClash = errors.New("duplicate column or member name")
	// errLateMember means that a new member appeared, or that a text member had binary content, after the shard's
	// columns were fixed. Export.fetch then downloads the shard's samples again, and writes it with all columns.
	errLateMember = errors.New("new member after the shard's columns were fixed")
)

// sharder splits samples into shards. Shard boundaries depend only on the samples, so a resumed export writes the same
// shards as an uninterrupted one.
type sharder struct {
	e         *Export
	committer committer
	// number is the current shard's number, and first the export position of its first sample.
	number int
	first  int64
	// rewriting is set while an existing shard is rewritten. It must keep its samples, so the size limits are ignored.
	rewriting bool
	// members lists the members of all samples so far, sorted.
	members []string
	// hashed is the position after the last sample whose image was counted. A shard may be written twice.
	hashed int64

	// The current shard. writer encodes into buffer, which writes to file.
	file         *shardFile // nil between shards
	buffer       *bufio.Writer
	writer       shardWriter
	set          ShardSet // the level of its samples, if the export is sharded by a factor
	bytes        int64    // size of the current shard's samples
	samples      int64
	broken       brokenImages
	shardMembers []string // members of the current shard's samples, sorted
	lateMember   bool     // the writer returned errLateMember for the current shard
	// group buffers the samples that are not yet written.
	group      []entry
	groupBytes int64
}

// put adds a sample. It first ends the current shard if the sample belongs to another set or would exceed a limit.
func (w *sharder) put(ctx context.Context, d *downloaded) error {
	set := w.e.setOf(d.row)
	isFull := w.samples == int64(w.e.options.ShardSamples) || w.bytes+d.size > w.e.options.ShardBytes
	needsNewShard := isFull || set != w.set
	if needsNewShard && !w.rewriting {
		if err := w.end(ctx); err != nil {
			return err
		}
	}

	if w.file == nil {
		if err := w.begin(set); err != nil {
			return err
		}
	}

	// Record the sample's members. A table stores a text member as binary once any sample's content is not valid text.
	for _, m := range d.sample.Members {
		w.members = insertSorted(w.members, m.Ext)
		w.shardMembers = insertSorted(w.shardMembers, m.Ext)
		if w.e.target.format.table && hasTextExtension(m.Ext) && !isValidText(m) {
			w.e.binaryMembers = insertSorted(w.e.binaryMembers, m.Ext)
		}
	}

	w.broken.add(d.broken)
	if position := w.first + w.samples; position >= w.hashed {
		w.e.defects.addImage(d.imageHash)
		w.hashed = position + 1
	}

	w.group = append(w.group, d.entry)
	w.bytes += d.size
	w.groupBytes += d.size
	w.samples++
	if len(w.group) == groupSamples || w.groupBytes >= groupBytes {
		return w.flush()
	}
	return nil
}

// begin starts the next shard, as a partial file.
func (w *sharder) begin(set ShardSet) (err error) {
	if set.Name != "" { // the shard's name depends on the recorded shards
		if err := w.committer.wait(); err != nil {
			return err
		}
	}

	w.set = set
	w.bytes = 0
	w.samples = 0
	w.broken = brokenImages{}
	w.shardMembers = nil
	w.lateMember = false
	w.file, err = createShardFile(w.e.target.shardPath(w.e.target.shardName(w.number, set)))
	if err == nil {
		w.buffer = bufio.NewWriterSize(w.file, writeBuffer)
		w.writer = w.e.target.format.begin(w.buffer, w.e)
	}
	return err
}

// flush writes the buffered group. After errLateMember, the rest of the shard's samples are read but not written, to
// discover all of its members.
func (w *sharder) flush() (err error) {
	if len(w.group) > 0 && !w.lateMember {
		err = w.writer.write(w.group, w.members)
		if errors.Is(err, errLateMember) {
			w.lateMember = true
			err = nil
		}
	}

	clear(w.group)
	w.group = w.group[:0]
	w.groupBytes = 0
	return err
}

// end hands the current shard, if any, to the committer. It returns errLateMember if the shard must be rewritten.
func (w *sharder) end(ctx context.Context) error {
	if w.file == nil {
		return nil
	}
	if err := w.flush(); err != nil {
		return err
	}
	if w.lateMember {
		w.discard()
		return errLateMember
	}

	shard, err := w.writer.end()
	if err != nil {
		return err
	}
	if err := w.buffer.Flush(); err != nil {
		return err
	}

	shard.File = w.file.name
	shard.Bytes += w.file.bytes // the writer has counted the bytes that it stored outside this file
	shard.Samples = w.samples
	shard.Members = w.shardMembers
	shard.Space = w.e.header.Space
	shard.Provenance = w.e.header.Provenance
	shard.Blocks = w.e.header.Blocks
	shard.Broken = w.broken
	shard.Set = w.set
	if w.e.target.format.table {
		shard.Members = slices.Clone(w.members)
		shard.Text = w.e.textMembers(w.members)
	}

	file := w.file
	w.file = nil
	w.number++
	w.first += w.samples
	return w.committer.start(ctx, file, shard)
}

// discard drops the current shard and its buffered samples.
func (w *sharder) discard() {
	if w.file != nil {
		w.file.discard()
		w.file = nil
	}
	clear(w.group)
	w.group = w.group[:0]
	w.groupBytes = 0
}

// insertSorted adds name to a sorted list, unless the list already contains it.
func insertSorted(names []string, name string) []string {
	if i, found := slices.BinarySearch(names, name); !found {
		return slices.Insert(names, i, name)
	}
	return names
}
