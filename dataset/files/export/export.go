package export

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"hone/api"
	"hone/dataset/files/realdata"
	"hone/internal/gitignore"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/loop"
	"hone/loop/evidence"
)

// Options configure an export's destination and layout.
type Options struct {
	// Dir is the destination. It is created, or contains an earlier attempt at the same export.
	Dir string
	// Remote is the store to write to when Dir is s3://BUCKET/PREFIX. It is rooted at the parent of the prefix, so that
	// it also reaches the sibling PREFIX.about.
	Remote Remote
	// Format is the layout: webdataset, parquet, jsonl, imagefolder, files, coco, yolo or yolo-seg.
	Format string
	// ShardSamples limits the samples per shard; with 0, Open picks a limit that lets [Readers] readers share the
	// shards evenly. ShardBytes limits the total size of a shard's members and is at least 1 MiB; a larger sample gets
	// its own shard. An export can only be resumed with the limits and the order that it started with.
	ShardSamples int
	ShardBytes   int64
	// Order is OrderShuffled (the default), seeded by OrderSeed, or OrderManifest.
	Order     string
	OrderSeed int64
	// ShardBy names a factor or derived label. Each of its levels then gets its own shards.
	ShardBy string
	// OmitWithdrawn leaves out the samples that were withdrawn after the version was published.
	OmitWithdrawn bool
	// Numbering, if it has classes, replaces the space's numbers.
	Numbering Numbering
	// Mixing, if set, adds real examples. They must have been read for Format, and Dir must be local.
	Mixing *Mixing
	// Validation and Reading are those of a [Folder]. Validation needs the format of Numbering, with a file for each sample.
	Validation string
	Reading    realdata.Options
}

// LeftOut returns the set of the rows of a version's manifest that are not exported.
func (o *Options) LeftOut(d *api.Dataset) map[int64]bool {
	rows := map[int64]bool{}
	maps.Copy(rows, d.Erased.Rows())
	if o.OmitWithdrawn {
		maps.Copy(rows, d.Withdrawn.Rows())
	}
	return rows
}

// metadataLocation returns the location of the export's metadata files.
func (e *Export) metadataLocation() string {
	if e.options.Remote != nil {
		return e.options.Dir + aboutSuffix
	}
	return e.target.metadataDir
}

// Validate returns a *loop.Error for invalid options. The message names the command-line flags.
func (o *Options) Validate() error {
	if _, ok := formats[o.Format]; !ok {
		return invalid.Errorf("", "--format is webdataset, parquet, jsonl, imagefolder, files, coco, yolo or yolo-seg, not %q", o.Format)
	}

	scheme, location, isURL := strings.Cut(o.Dir, "://")
	_, prefix, _ := strings.Cut(strings.Trim(location, "/"), "/")
	if isURL && (scheme != "s3" || prefix == "") {
		return invalid.Errorf("", "--to is a directory, or s3://BUCKET/PREFIX, not %q", o.Dir)
	}

	hasFilePerSample := formats[o.Format].finish != nil
	if isURL && hasFilePerSample {
		return invalid.Errorf("",
			"--format %s is written into a directory, not into a bucket: it has a file for each sample", o.Format)
	}

	if o.ShardBy != "" && hasFilePerSample {
		return invalid.Errorf("",
			"--shard-by needs --format webdataset, parquet or jsonl: %s has a file for each sample, not shards",
			o.Format)
	}

	if o.Order != "" && o.Order != OrderShuffled && o.Order != OrderManifest {
		return invalid.Errorf("", "--order is %s or %s, not %q", OrderShuffled, OrderManifest, o.Order)
	}

	// --shard-size is in MiB, and a ShardSamples of 0 means that the flag is not set.
	if o.ShardSamples < 0 || o.ShardBytes < 1<<20 || o.ShardBytes > math.MaxInt32<<20 {
		return &loop.Error{Problem: "--shard-samples and --shard-size must be at least 1"}
	}
	return nil
}

// Progress holds the callbacks that report progress. [Export.Run] needs both, and [Folder.Update] only Note.
type Progress struct {
	// Exported receives the number of samples exported so far.
	Exported func(samples int64)
	// Note receives a one-sentence message for the user.
	Note func(format string, args ...any)
}

// Export exports one dataset version into a directory, which it locks from Open to Close.
type Export struct {
	client  *api.Client
	dataset api.Dataset
	options Options
	target  *target
	// header has the space and factors of the version's rows, which hold the samples' metadata. It is zero until
	// list or describe fetches it.
	header   api.RowsHeader
	progress Progress
	// firstRequest, if set, is the number of samples in a request while their size is unknown.
	firstRequest int64
	// erased is the set of manifest rows that have no bytes (C35). leftOut has them, and any omitted withdrawn ones.
	erased, leftOut map[int64]bool
	// absentFactors is the set of factors that some samples lack.
	absentFactors map[string]bool
	// binaryMembers lists, sorted, the members that a table stores as binary although their names declare text.
	binaryMembers []string
	// assets lists the assets that the samples were generated from.
	assets []api.UsedAsset
	// notedSurrogate is set once the user has been told of a text with a lone surrogate: half of a UTF-16 pair.
	notedSurrogate bool
	// writtenCalls has the folders of the calls whose files have been written.
	writtenCalls sync.Map
	// wrotePolygons is set once YOLO labels have been written as polygons.
	wrotePolygons bool
	// wroteClasses has the classes by their numbers in the annotation files.
	wroteClasses   map[int]string
	wroteKeypoints map[string][]string // by class
	// quotaBy is that key of the campaign. classFactor is nil until a sample has needed it for its class.
	quotaBy     string
	classFactor *string
	renaming    renaming
	defects     defects
	// askedAboutMask is used by the first mask whose values are in doubt, and notedMask by the first in slight doubt.
	askedAboutMask, notedMask sync.Once
	// validation is set only for a [Folder], and with Options.Validation.
	validation *validationSet
	warn       func(warning string)
	// isForTraining is set for a [Folder], and hasLabelsAlone if its real examples replace the samples.
	isForTraining, hasLabelsAlone bool
}

// Open creates and locks the directory and reads the state of any earlier attempt. It queries the server only for
// ShardBy, the licences of assets and renamed classes. If the directory contains anything else, or another export has locked it, Open
// returns loop.ErrConflict and leaves it unchanged.
func Open(ctx context.Context, client *api.Client, d api.Dataset, o Options) (*Export, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}

	if o.ShardBy != "" {
		if err := checkShardBy(ctx, client, &d, o.ShardBy); err != nil {
			return nil, err
		}
	}

	assets, err := usedAssets(ctx, client, &d)
	if err != nil {
		return nil, err
	}

	o.ShardSamples = cmp.Or(o.ShardSamples, shardSamples(d.Samples))
	o.Order = cmp.Or(o.Order, OrderShuffled)
	erased := d.Erased.Rows()
	leftOut := o.LeftOut(&d)
	head := Head{
		LayoutVersion: currentLayout,
		RecordKeys:    o.Format == "jsonl",
		TrainFolder:   o.Format == imageFolder && o.Validation != "",
		Erased:        int64(len(erased)),
		Withdrawn:     int64(len(leftOut) - len(erased)),
		Dataset:       humanize.Versioned(d.Name, d.Version),
		Manifest:      d.Manifest,
		Format:        o.Format,
		Order:         o.Order,
		OrderSeed:     o.OrderSeed,
		ShardSamples:  o.ShardSamples,
		ShardBytes:    o.ShardBytes,
		ShardBy:       o.ShardBy,
	}

	e := &Export{client: client, dataset: d, options: o, erased: erased, leftOut: leftOut, assets: assets}
	if hasFilePerSample := formats[o.Format].finish != nil; hasFilePerSample { // the other formats have the samples' own files
		head.Renamed, err = e.loadRenaming(ctx)
		if err != nil {
			return nil, err
		}
	}

	var destination *target
	if o.Remote != nil {
		destination, err = openRemote(ctx, o, head)
	} else {
		destination, err = openTarget(o.Dir, head)
	}
	if err != nil {
		return nil, fmt.Errorf("export %s@%d: %w", d.Name, d.Version, err)
	}

	isGenerated := d.Campaign != "" || d.Origin == string(evidence.Synthetic) // a mix may have real examples
	if o.Remote == nil && (!isGenerated || o.Validation != "") {
		for _, dir := range []string{destination.dir, destination.metadataDir} {
			gitignore.All(dir)
			_ = private.Close(dir, private.ChosenGroup) // some file systems have no modes
		}
	}

	e.target = destination
	return e, nil
}

// samples returns the number of samples to export.
func (e *Export) samples() int64 { return e.dataset.Samples - int64(len(e.leftOut)) }

// Close unlocks the directory.
func (e *Export) Close() { _ = e.target.close() }

// Run exports the missing shards, verifies the existing ones and repairs the damaged ones. After an error or
// cancellation the completed shards remain, and running the same export again resumes after them.
func (e *Export) Run(ctx context.Context, p Progress) (*Description, error) {
	e.progress = p
	e.warn = func(warning string) { p.Note("Warning: %s", warning) }
	out, err := e.run(ctx)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		disk := e.options.Dir
		if e.options.Remote != nil {
			disk = os.TempDir() // shards are written here before they are uploaded
		}
		err = fmt.Errorf(
			"no space left in %s: %s; free some space and run the same command again to resume after the %d completed shards: %w",
			disk, e.spaceNeeded(), len(e.target.shards), err)
	}

	if err != nil {
		if ctx.Err() != nil {
			p.Note("Interrupted; run the same command again to resume after the %d completed shards.",
				len(e.target.shards))
			return nil, ctx.Err()
		}
		return nil, fmt.Errorf("export %s@%d: %w", e.dataset.Name, e.dataset.Version, err)
	}
	return out, nil
}

// run writes the manifest, the shards and then the files that describe them. It skips what an earlier run completed.
func (e *Export) run(ctx context.Context) (*Description, error) {
	if n := len(e.target.shards); n > 0 {
		e.progress.Note("Verifying the existing export (shards: %d).", n)
	}

	damaged, err := e.target.findDamaged(ctx)
	if err != nil {
		return nil, err
	}

	if err := e.fetchManifest(ctx); err != nil {
		return nil, err
	}

	if e.options.Format == imageFolder || e.options.Format == plainFiles {
		if err := e.loadQuotaBy(ctx); err != nil {
			return nil, err
		}
	}

	wasComplete := e.target.done && len(damaged) == 0
	if !wasComplete {
		if err := e.completeShards(ctx, damaged); err != nil {
			return nil, err
		}
	}

	out, err := e.describe(ctx)
	if err != nil {
		return nil, err
	}

	if err := e.finish(ctx); err != nil {
		return nil, err
	}

	if err := e.writeAttribution(); err != nil {
		return nil, err
	}
	if err := e.noteDefects(); err != nil {
		return nil, err
	}
	if wasComplete {
		return out, nil
	}

	// The description goes last, because it marks the export as complete.
	if err := errors.Join(e.writeCard(out), e.writeCroissant(out)); err != nil {
		return nil, err
	}
	if err := e.target.markComplete(out); err != nil {
		return nil, err
	}
	hasAttribution := len(e.assets) > 0
	return out, e.target.publish(ctx, e.cardPath(), hasAttribution)
}

// fetchManifest copies the manifest unchanged into the metadata directory and verifies it against the version's digest.
func (e *Export) fetchManifest(ctx context.Context) error {
	if digest, err := hashFile(e.target.metadataPath(manifestFile)); err == nil && digest == e.dataset.Manifest {
		return nil
	}

	body, err := e.client.OpenManifest(ctx, e.dataset.Name, e.dataset.Version)
	if err != nil {
		return err
	}
	defer body.Close()

	f, err := createPartial(e.target.metadataDir, manifestFile)
	if err != nil {
		return err
	}
	defer f.discard()

	if _, err := io.Copy(f, body); err != nil {
		return err
	}
	if digest := loop.Digest(f.hash.Sum(nil)); digest != e.dataset.Manifest {
		return fmt.Errorf("the downloaded manifest has digest %s, but the version's is %s", digest, e.dataset.Manifest)
	}
	_, err = f.commit()
	return err
}

// completeShards rewrites the damaged shards, then writes the missing ones, and finally rewrites any table shards that
// lack a column because its member first appeared in a later shard, or that store it as another type.
func (e *Export) completeShards(ctx context.Context, damaged []int) error {
	if err := e.target.reopen(ctx); err != nil {
		return err
	}

	rows, err := e.list(ctx)
	if err != nil {
		return err
	}
	defer rows.discard()

	// w writes one shard after another. w.number is the shard that it writes next, and w.first the position of that
	// shard's first sample in the export's order.
	w := &sharder{e: e, committer: committer{target: e.target}}
	if err := e.adoptExistingColumns(w); err != nil {
		return err
	}

	// rewrite writes shard i again, with the same samples.
	rewrite := func(i int) error {
		w.number = i
		w.rewriting = true
		w.first = lists.SumOf(e.target.shards[:i], func(shard Shard) int64 { return shard.Samples })
		return e.writeRange(ctx, rows, w, w.first+e.target.shards[i].Samples)
	}

	for _, i := range damaged {
		e.progress.Note("%s is damaged or gone; rewriting it.", e.target.shards[i].File)
		if err := rewrite(i); err != nil {
			return err
		}
	}

	// Append the missing shards. After that all columns are known, and table shards that differ are rewritten.
	w.number = len(e.target.shards)
	w.rewriting = false
	w.first, _ = e.written()
	if err := e.writeRange(ctx, rows, w, e.samples()); err != nil {
		return err
	}

	for i, shard := range e.target.shards {
		hasFinalColumns := slices.Equal(shard.Members, w.members) && slices.Equal(shard.Text, e.textMembers(w.members))
		if e.target.format.table && !hasFinalColumns {
			if err := rewrite(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// adoptExistingColumns makes a resumed export continue with the columns of its existing shards.
func (e *Export) adoptExistingColumns(w *sharder) error {
	for _, shard := range e.target.shards {
		if shard.Space != "" && shard.Space != e.header.Space {
			return loop.Conflict("--to",
				"%s has shards that use space %s, but the samples now use %s: export into another directory",
				e.options.Dir, shard.Space, e.header.Space)
		}

		// All shards must have the same columns, so omit those with which an earlier release did not begin.
		e.header.Provenance = e.header.Provenance && shard.Provenance
		e.header.Blocks = e.header.Blocks && shard.Blocks
		for _, member := range shard.Members {
			w.members = insertSorted(w.members, member)

			// A text member that an existing shard stores as binary stays binary.
			if hasTextExtension(member) && !slices.Contains(shard.Text, member) {
				e.binaryMembers = insertSorted(e.binaryMembers, member)
			}
		}
	}
	return nil
}

// writeRange writes the samples before position until into shards. Each sample's bytes must match its digest in the
// manifest.
func (e *Export) writeRange(ctx context.Context, rows *listing, w *sharder, until int64) error {
	defer w.discard()
	for {
		err := e.downloadRange(ctx, rows, w, until)
		if err == nil {
			err = w.end(ctx)
		}

		// errLateMember means that a sample did not fit the columns with which the current shard began. w now knows all
		// of that shard's columns, so the next iteration writes it again from its first sample.
		if !errors.Is(err, errLateMember) {
			return cmp.Or(w.committer.wait(), err) // the complete shards are kept after an error too
		}
	}
}

// downloadRange downloads the samples from the first of w's current shard up to position until, and passes them to w.
func (e *Export) downloadRange(ctx context.Context, rows *listing, w *sharder, until int64) error {
	position := w.first
	downloads := &downloader{e: e, rows: rows}
	for sample, err := range downloads.samples(ctx, position, until) {
		if err == nil {
			err = w.put(ctx, sample)
		}
		if err != nil {
			return err
		}
		position++
		e.progress.Exported(position)
	}
	return nil
}

// lineage looks up the origin of a version's samples: the lineage of each source for a mixed version, real or synthetic
// for an imported one, and otherwise the campaign.
func (e *Export) lineage(ctx context.Context, d *api.Dataset) (Lineage, error) {
	if d.Mixture != nil {
		var mixture Lineage
		for _, source := range d.Mixture.Sources {
			name, text, _ := strings.Cut(source.Dataset, "@")
			version, err := strconv.Atoi(text)
			if err != nil {
				return mixture, fmt.Errorf("%q is not NAME@VERSION", source.Dataset)
			}

			sourceVersion, err := e.client.Dataset(ctx, name, version)
			if err != nil {
				return mixture, err
			}
			lineage, err := e.lineage(ctx, &sourceVersion)
			if err != nil {
				return mixture, err
			}

			mixture.Sources = append(mixture.Sources, Source{
				Dataset: source.Dataset,
				Samples: source.Samples,
				Lineage: lineage,
			})
		}

		return mixture, nil
	}

	if d.Campaign == "" {
		return Lineage{Origin: d.Origin}, nil
	}

	campaign, err := e.client.Campaign(ctx, d.Campaign)
	return Lineage{
		Campaign:  d.Campaign,
		Policy:    d.Policy,
		Generator: campaign.Generator,
		Seed:      Seed(campaign.Seed),
		Document:  campaign.Document,
	}, err
}

// describe builds the description of the completed export.
func (e *Export) describe(ctx context.Context) (*Description, error) {
	d := e.dataset
	if e.header.Hone == "" { // the header's format tag is unset, so no rows were fetched and the header is missing
		var err error
		e.header, err = e.client.RowsHeader(ctx, d.Name, d.Version, d.Samples)
		if err != nil {
			return nil, err
		}
	}

	lineage, err := e.lineage(ctx, &d)
	if err != nil {
		return nil, err
	}

	// Finding the samples that another split shares would read every digest.
	made, err := e.client.Provenance(ctx, d.Name, d.Version, false /* shared */)
	if err != nil {
		return nil, err
	}

	lineage.Made = made.Made
	lineage.GateSetups = made.GateSetups
	samples, bytes := e.written()
	if samples != e.samples() {
		return nil, fmt.Errorf("the shards hold %d samples of %d", samples, e.samples())
	}

	shards := append([]Shard{}, e.target.shards...) // never nil, so that it is [] in JSON
	return &Description{
		Head:        e.target.head,
		Dir:         e.options.Dir,
		MetadataDir: e.metadataLocation(),
		Samples:     samples,
		Bytes:       bytes,
		Split:       d.Split,
		Audit:       d.Audit,
		Advisory:    d.Advisory,
		Unweighted:  d.Unweighted,
		Space:       e.header.Space,
		Factors:     e.header.Factors,
		Labels:      e.header.Labels,
		Levels:      e.header.Levels,
		Shards:      shards,
		Lineage:     lineage,
	}, nil
}
