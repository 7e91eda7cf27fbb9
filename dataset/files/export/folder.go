package export

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/api"
	"hone/api/spec/usage"
	"hone/dataset/files/realdata"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/internal/rescue"
	"hone/loop"
)

// imageFolder is the format with a folder of images for each class.
const imageFolder = "imagefolder"

// Names within a [Folder].
const (
	trainDir      = "train"
	validationDir = "val"
	indexFile     = "train.jsonl"
)

// Folder holds the current version of a campaign's dataset as plain files, for a training script. Unlike an [Export],
// it moves on to the next version, and then downloads and writes only the new samples.
type Folder struct {
	Dir, Format string
	// ClassFactor names the factor that gives a sample's class, unless the sample has a file class.txt.
	ClassFactor string
	// Levels are that factor's levels, sorted. Each gets a folder, even while it has no sample.
	Levels []string
	// Renamed has the present name for each former name of a class. It applies to samples, real examples and val.
	Renamed map[string]string
	// Warn is told of defective samples, and of classes that a reader would get wrong.
	Warn func(warning string)
	// Validation, if set, is the absolute path of the user's own data. val leads to copies of them.
	Validation string
	// Reading says how to read them.
	Reading realdata.Options
	// HoldsOut gives the trainer some of the samples to validate on, instead of those data. See [CanHoldOut].
	HoldsOut bool
	// Mixing, if set, adds real examples to the samples.
	Mixing *Mixing
	// Guess, if set, returns photographs to add to class folders. Update calls it once the folder has all other examples.
	Guess func(*Folder) ([]Guess, error)
	// TestMasks has the paths of the masks in each folder of evaluation data.
	TestMasks map[string][]string
	// Further has dataset versions whose samples are added to those of each update.
	Further []string
	// IsLasting lets a later process keep the samples that an earlier one has written.
	IsLasting bool

	// HasPolygons is set once Update has written YOLO labels that are polygons.
	HasPolygons bool
	// HeldOut is the number of samples that Update has moved into val.
	HeldOut int
	// Classes has the classes by their numbers in the annotations, or by the order of their folders. Update sets it.
	Classes map[int]string

	// samples has the samples in the folder, by key. It is nil before the first Update, and after Remove.
	samples map[string]folderSample
	// keypoints has the keypoints of each of the Classes.
	keypoints map[string][]string
	// warnedDefects counts the kinds of defects that Warn has been told of.
	warnedDefects int
	// real has the validation data once they have been read. isConverted is set if the trainer gets a converted copy.
	real        *realdata.Set
	isConverted bool
	renaming    renaming
}

// folderSample is a sample that has been written.
type folderSample struct {
	digest    loop.Digest
	place     loop.Place
	weight    float64
	imageHash uint64
	broken    brokenImages
	// line is the sample's line in the index (indexFile): its JSON object for jsonl, and otherwise its
	// [imageRecord].
	line []byte
}

// Sample returns the digest and the place of the sample to which a file belongs. The name may have any folder and
// extension.
func (f *Folder) Sample(file string) (digest loop.Digest, place loop.Place, ok bool) {
	s, ok := f.samples[keyOfFile(file)]
	return s.digest, s.place, ok
}

// keyOfFile returns the key of the sample to which a file belongs. Files are named KEY.EXT, and a key has no dot.
func keyOfFile(path string) string {
	key, _, _ := strings.Cut(filepath.Base(path), ".")
	return key
}

// Remove deletes the folder.
func (f *Folder) Remove() error {
	if err := errors.Join(f.keepUsersFiles(), f.copies().Remove()); err != nil {
		return err
	}
	rescue.Unmark(f.Dir)
	f.samples = nil
	return errors.Join(os.RemoveAll(f.Dir), os.RemoveAll(f.Dir+aboutSuffix))
}

// keepUsersFiles saves the files that a training script has moved into the folder (C42).
func (f *Folder) keepUsersFiles() error {
	message, err := rescue.Folder(f.Dir)
	if message != "" {
		f.Warn(message)
	}
	return err
}

// prepare creates the folder before the first update, and saves the user's files before any other.
func (f *Folder) prepare() error {
	if f.IsLasting {
		return f.restore()
	}

	isFirst := f.samples == nil
	cleanUp := f.keepUsersFiles
	if isFirst {
		cleanUp = f.Remove
	}
	if err := cleanUp(); err != nil {
		return err
	}

	err := f.create()
	if err == nil && isFirst {
		_, err = rescue.Mark(f.Dir)
	}
	return err
}

// create creates the folder and that of its metadata. Both may get real examples.
func (f *Folder) create() error {
	return errors.Join(private.MkdirAll(f.Dir, private.ChosenGroup), private.MkdirAll(f.Dir+aboutSuffix, private.ChosenGroup))
}

// Update makes the folder hold exactly the samples of a version, NAME@VERSION, and of the Further ones. The first call
// replaces whatever the folder has, unless it IsLasting.
func (f *Folder) Update(ctx context.Context, client *api.Client, dataset string, progress Progress) error {
	if err := f.loadValidation(); err != nil {
		return err
	}
	f.renaming = newRenaming(f.Renamed, f.Levels, f.real.ClassNames())
	if err := f.prepare(); err != nil {
		return err
	}

	// Keep the samples that the versions still have, and note the new ones.
	var keys []string
	var sources []*folderSource
	kept := map[string]folderSample{}
	for _, version := range append(slices.Clone(f.Further), dataset) {
		prefix := ""
		if version != dataset {
			prefix = furtherKeyPrefix(version)
		}
		source, err := f.readSource(ctx, client, version, prefix, kept)
		if err != nil {
			return err
		}
		sources = append(sources, source)
		keys = append(keys, source.keys...)
	}
	f.samples = kept

	if err := f.removeValidation(); err != nil {
		return err
	}
	if err := f.removeOtherFiles(); err != nil {
		return err
	}

	var e *Export
	for _, source := range sources {
		e = f.newExport(client, source.header, progress)
		for rows := range slices.Chunk(source.added, api.MaxWanted) {
			if err := f.download(ctx, e, rows); err != nil {
				return err
			}
		}
	}
	if err := f.save(); err != nil {
		return err
	}

	if !f.hasLabelsAlone() {
		f.warnOfDefects(dataset, keys)
	}
	keys, err := f.mix(e, keys)
	if err != nil {
		return err
	}

	if f.Format == plainFiles {
		f.warnOfMasks(keys)
	}

	err = f.complete(ctx, e, keys)
	if err == nil && f.HoldsOut {
		err = f.holdOut()
	}
	if err == nil && f.Guess != nil {
		err = f.addGuesses()
	}
	if err != nil {
		return err
	}
	return f.linkToCopies()
}

// complete adds the validation data, and the files that list the samples and their classes.
func (f *Folder) complete(ctx context.Context, e *Export, keys []string) error {
	if f.Format == imageFolder {
		return f.completeClassFolders(f.presentClasses())
	}
	if err := f.linkValidation(); err != nil {
		return err
	}
	return f.writeIndex(ctx, e, keys)
}

// furtherPrefix begins the key of a sample of a Further version.
const furtherPrefix = "from-"

// furtherKeyPrefix tells the samples of a version from those of other datasets, which may have the same keys.
func furtherKeyPrefix(version string) string {
	return fmt.Sprintf("%s%.4x-", furtherPrefix, sha256.Sum256([]byte(humanize.Unversioned(version))))
}

// IsFurther reports whether a file belongs to a sample of a Further version.
func (f *Folder) IsFurther(file string) bool {
	return len(f.Further) > 0 && strings.HasPrefix(keyOfFile(file), furtherPrefix)
}

// folderSource is a dataset version whose samples a folder is to have. added are those that it lacks.
type folderSource struct {
	header api.RowsHeader
	keys   []string
	added  []api.Row
}

// readSource lists a version's samples, and adds those that the folder has to kept.
func (f *Folder) readSource(
	ctx context.Context, client *api.Client, dataset, keyPrefix string, kept map[string]folderSample,
) (*folderSource, error) {
	name, version, err := usage.ParseVersioned(dataset)
	if err != nil {
		return nil, err
	}
	info, err := client.Dataset(ctx, name, version)
	if err != nil {
		return nil, err
	}
	setWeight, stopWeights := weighter(ctx, client, &info)
	defer stopWeights()

	header, stream, err := client.Rows(ctx, name, version, 0)
	if err != nil {
		return nil, err
	}
	source := &folderSource{header: header}
	for row, err := range stream {
		if err == nil {
			err = setWeight(&row)
		}
		if err != nil {
			return nil, err
		}
		if row.Erased {
			continue
		}

		row.Key = keyPrefix + row.Key
		source.keys = append(source.keys, row.Key)
		if old := f.samples[row.Key]; old.digest == row.Digest {
			kept[row.Key] = old.withWeight(row.Weight)
		} else {
			source.added = append(source.added, row)
		}
	}
	return source, nil
}

// newExport returns the Export that the format writers take. They use its client, header, progress and format, and its
// target's two directories and dataset name; writeIndex adds the shards and validation.
func (f *Folder) newExport(client *api.Client, header api.RowsHeader, progress Progress) *Export {
	e := &Export{client: client, header: header, progress: progress, options: Options{Format: f.Format, Reading: f.Reading}}
	e.target = &target{dir: f.Dir, metadataDir: f.Dir + aboutSuffix, format: formats[f.Format]}
	e.target.head.Dataset = header.Dataset
	e.target.head.Format = f.Format
	e.quotaBy = f.ClassFactor
	e.renaming = f.renaming
	e.warn = f.Warn
	e.isForTraining = true
	e.hasLabelsAlone = f.hasLabelsAlone()
	if f.Format == imageFolder {
		e.target.dir = f.classDir("")
	}
	return e
}

// removeValidation deletes val, but nothing that it links to. Without validation data, val may be a class.
func (f *Folder) removeValidation() error {
	if f.Validation == "" {
		return nil
	}
	return os.RemoveAll(filepath.Join(f.Dir, validationDir))
}

// removeOtherFiles deletes the files that belong to none of the folder's samples: those of samples that the version no
// longer has (withdrawn ones, and those of a campaign's search rounds), the index files of the last version, and the
// caches that training scripts leave.
func (f *Folder) removeOtherFiles() error {
	return filepath.WalkDir(f.Dir, func(path string, entry fs.DirEntry, err error) error {
		_, isKept := f.samples[keyOfFile(path)]
		if err != nil || isKept || entry.IsDir() {
			return err
		}
		return os.Remove(path)
	})
}

// download fetches samples and writes their files.
func (f *Folder) download(ctx context.Context, e *Export, rows []api.Row) error {
	// A writer's output for one sample is that sample's line in the index.
	var line bytes.Buffer
	writer := e.target.format.begin(&line, e)

	digests := lists.Map(rows, func(row api.Row) loop.Digest { return row.Digest })
	for sample, err := range e.client.Samples(ctx, digests) {
		if err != nil {
			return err
		}
		row := &rows[0] // the samples arrive in the order of digests
		rows = rows[1:]

		line.Reset()
		if err := writer.write([]entry{{row: row, sample: &sample}}, nil); err != nil {
			return err
		}
		f.samples[row.Key] = folderSample{
			digest:    row.Digest,
			place:     placeOf(row),
			weight:    row.Weight,
			imageHash: imageHash(sample.Members),
			broken:    findBroken(row.Key, sample.Members),
			line:      bytes.Clone(line.Bytes()),
		}
	}
	return nil
}

// placeOf returns a sample's place in its campaign. An imported sample is in no round.
func placeOf(row *api.Row) loop.Place {
	if row.Example != "" && row.Generator == "" {
		return loop.Place{Index: row.Index}
	}

	place := loop.Place{Round: row.Round, Component: row.Component, Index: row.Index}
	if _, key, isMixed := strings.Cut(row.From, "/"); isMixed {
		_, _ = fmt.Sscanf(key, "r%d-t%d-i%d", &place.Round, &place.Component, &place.Index) // the server has written it
	}
	return place
}

func canNameFolder(class string) bool {
	return !strings.HasPrefix(class, ".") && !strings.Contains(class, "/")
}

// classDir returns the folder of a class's samples.
func (f *Folder) classDir(class string) string {
	if f.Validation != "" {
		return filepath.Join(f.Dir, trainDir, class) // beside val, which would otherwise look like a class
	}
	return filepath.Join(f.Dir, class)
}

// writeIndex writes the files that list all samples, shuffled as in an export.
func (f *Folder) writeIndex(ctx context.Context, e *Export, keys []string) error {
	var lines []byte
	for _, i := range shuffled(int64(len(keys)), 0, nil) { // with the seed 0, and no rows that must come first
		lines = append(lines, f.samples[keys[i]].line...)
	}
	if err := writeAtomic(e.target.shardPath(indexFile), lines); err != nil || !e.target.hasFilePerSample() {
		return err
	}

	// The annotation files are derived from the lines, which serve as the only shard.
	e.target.shards = []Shard{{File: indexFile, Samples: int64(len(keys))}}
	if f.Format == plainFiles {
		return e.target.format.finish(ctx, e)
	}

	validation := f.readValidation(f.generatedClasses())
	if f.Validation != "" && validation.file == "" {
		f.Warn("The validation folder has no data.yaml, classes.txt or COCO file, " +
			"so its labels may number the classes differently from the samples. Add one that lists them.")
	}

	e.validation = validation
	if f.hasLabelsAlone() { // the warnings would be about the classes of samples
		e.warn = func(string) {}
	}
	e.target.format.polygons = !validation.hasBoxes
	err := e.target.format.finish(ctx, e)
	f.HasPolygons = e.wrotePolygons
	f.Classes = e.wroteClasses
	f.keypoints = e.wroteKeypoints
	return err
}
