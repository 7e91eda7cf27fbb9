package reuse

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hone/dataset/media/callfiles"
	"hone/gpuworker"
	"hone/gpuworker/program/child"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/arms"
	loopsample "hone/loop/sample"
	"hone/runner/project"
)

const (
	// Dir has a folder of stored samples for each version of the generator's inputs.
	Dir = project.StateDir + "/samples"
	// deletionsFile has, by server, the number of its deletions that the stored samples reflect.
	deletionsFile = Dir + "/deletions.json"
)

// sampleStore keeps what the generator has made, before the camera and the gates, so that the campaigns of a later run
// need not generate it again. A campaign draws the same scenarios and seeds for as long as its evidence is the same.
//
// The store is only a cache: a sample that cannot be written or read is generated again. Its exported fields are the
// content of its manifest.
type sampleStore struct {
	// Files and Settings are the generator's inputs: see reuse.
	Files            map[string]project.FileVersion `json:"files"`
	Settings         map[string]string              `json:"settings"`
	NotDeterministic bool                           `json:"not_deterministic,omitempty"`
	LastUsed         time.Time                      `json:"last_used"`
	// OnlyDigests is set if the store serves only checks. It then has no files of samples, and its index is limited.
	OnlyDigests bool `json:"only_digests,omitempty"`
	// KeepsCallFiles is set if the samples have the files of their calls, if there are any.
	KeepsCallFiles bool `json:"keeps_call_files,omitempty"`

	root        string // the project's folder, or "" for the working directory
	id          string // the name of its folder
	isReusable  bool   // otherwise the run only adds samples
	isResumed   bool   // set if its samples are those of the campaigns that the run continues
	isNew       bool   // set if all samples are this run's
	maxAttempts int    // that of the campaigns
	reused      atomic.Uint64

	isDistrusted                atomic.Bool
	hasCamera, controlHasCamera bool
	contents                    contents
}

// Besides these files, a store has one for each version of the space, and for each sample that the lake lacks.
const (
	storeManifest = "store.json"
	storeIndex    = "samples.ndjson" // a storedSample on each line
)

// maxDigestIndex is the size at which the index of a store with OnlyDigests is full: at some hundred samples.
const maxDigestIndex = 256 << 10

func newStore() *sampleStore {
	return &sampleStore{id: strings.ToLower(rand.Text()), isNew: true}
}

// readStore returns a store, or nil if it has no samples that can be checked.
func readStore(id string) *sampleStore {
	s := &sampleStore{id: id}
	if !project.Exists(s.file(storeIndex)) || !s.read(storeManifest, s) {
		return nil
	}
	return s
}

// readStores returns the stores, the most recently used first. It deletes those that cannot be used.
func readStores() (stores []*sampleStore) {
	entries, _ := os.ReadDir(Dir)
	for _, entry := range entries {
		if store := readStore(entry.Name()); store != nil {
			stores = append(stores, store)
		} else if entry.IsDir() {
			_ = os.RemoveAll(filepath.Join(Dir, entry.Name()))
		}
	}
	slices.SortFunc(stores, func(a, b *sampleStore) int { return b.LastUsed.Compare(a.LastUsed) })
	return stores
}

func (s *sampleStore) dir() string { return filepath.Join(s.root, Dir, s.id) }

func (s *sampleStore) file(name string) string { return filepath.Join(s.dir(), name) }

func (s *sampleStore) read(name string, value any) (ok bool) {
	text, err := os.ReadFile(s.file(name))
	return err == nil && json.Unmarshal(text, value) == nil
}

func (s *sampleStore) save() error {
	s.LastUsed = time.Now()
	if err := os.MkdirAll(s.dir(), 0o755); err != nil {
		return err
	}
	return project.WriteState(s.file(storeManifest), s)
}

// storedSample has everything that the generator was told about an attempt at a sample, and the digest of its result.
type storedSample struct {
	Campaign     string        `json:"campaign"`
	Arm          string        `json:"arm,omitempty"`
	CampaignSeed uint64        `json:"campaign_seed"`
	Settings     loop.Settings `json:"settings,omitempty"`
	Unit         string        `json:"unit"`
	SpaceFile    string        `json:"space_file"`
	Factors      string        `json:"factors"` // see digestOfFactors

	Name     loop.Name         `json:"name"`
	Seed     uint64            `json:"seed"`
	Scenario loop.Scenario     `json:"scenario"`
	Assets   map[string]string `json:"assets,omitempty"` // a digest for each factor
	Digest   loop.Digest       `json:"digest"`
	// OwnDigest leaves out the files of the sample's call, which may be logs. It is zero if the sample has none.
	OwnDigest loop.Digest `json:"own_digest,omitzero"`
	// Block is the size of the campaign's blocks, or 0. Call then has the samples that the generator made together.
	Block int        `json:"block,omitempty"`
	Call  storedCall `json:"call,omitzero"`
	// Offset is that of the unit, if the generator gets {lines=FILE}.
	Offset uint64 `json:"offset,omitempty"`

	space *loop.Space
}

// checkedDigest returns the digest that a deterministic generator reproduces.
func (s *storedSample) checkedDigest() loop.Digest { return cmp.Or(s.OwnDigest, s.Digest) }

// storedCall is a run of consecutive samples within one block.
type storedCall struct {
	First uint64 `json:"first"`
	Count int    `json:"count"`
}

// callKey identifies the samples that can be generated again only together.
func (s *storedSample) callKey() string {
	if s.Block == 0 {
		return s.key()
	}
	first := *s
	first.Name.Index = s.Call.First
	return fmt.Sprint(first.key(), s.Call.Count)
}

// groupIntoCalls sets the Call of each request, which must be in the order of their indices.
func groupIntoCalls(requests []storedSample) {
	for len(requests) > 0 && requests[0].Block > 0 {
		first := &requests[0]
		count := 1
		for count < len(requests) && requests[count].Name.Index == first.Name.Index+uint64(count) &&
			requests[count].Name.Index%uint64(first.Block) != 0 {
			count++
		}

		for i := range count {
			requests[i].Call = storedCall{First: first.Name.Index, Count: count}
		}
		requests = requests[count:]
	}
}

// requestsOf describes the samples of some work, without their digests.
func requestsOf(work *gpuworker.Work) []storedSample {
	common := storedSample{
		Campaign:     work.Unit.Campaign,
		CampaignSeed: work.Seed,
		Settings:     work.Settings,
		Unit:         work.Unit.ID(),
		SpaceFile:    "space-" + project.DigestOfValues(work.Space) + ".json",
		Factors:      digestOfFactors(work.Space),
		space:        work.Space,
	}
	if work.Block > 1 {
		common.Block = work.Block
	}

	requests := lists.Map(work.Samples, func(sample gpuworker.Sample) storedSample {
		s := common
		s.Name = sample.Name
		s.Seed = sample.Seed
		s.Scenario = sample.Scenario
		s.Assets = map[string]string{}
		for factor, asset := range sample.Assets {
			asset.Path = "" // it differs between runs
			s.Assets[factor] = project.DigestOfValues(asset)
		}
		return s
	})
	groupIntoCalls(requests)
	return requests
}

// key identifies the request, apart from the name of its experiment. Further arms share the samples of Hone's.
func (s *storedSample) key() string {
	arm := s.Arm
	if s.isOfFurtherArm() {
		arm = arms.Hone
	}
	values := []any{s.Factors, arm, s.CampaignSeed, project.Assignments(s.Settings), s.Name, s.Scenario,
		project.Assignments(s.Assets)}
	if s.Block > 0 {
		values = append(values, s.Block)
	}
	if s.Offset > 0 {
		values = append(values, "offset", s.Offset)
	}
	return project.DigestOfValues(values...)
}

func (s *storedSample) isOfFurtherArm() bool {
	return s.Arm != "" && s.Arm != arms.Control && s.Arm != arms.Hone
}

func (s *storedSample) sharesUnitWith(other *storedSample) bool {
	if s.Block > 0 || other.Block > 0 {
		return s.callKey() == other.callKey()
	}
	isSameCampaign := s.Campaign == other.Campaign && s.CampaignSeed == other.CampaignSeed
	isSameRequest := s.SpaceFile == other.SpaceFile && s.Offset == other.Offset
	return isSameCampaign && isSameRequest && maps.Equal(s.Settings, other.Settings)
}

// levels identifies the sample's settings, and its level of each factor and derived label.
func (s *storedSample) levels() []string {
	levels := project.Assignments(s.Settings)
	for column, code := range slices.Concat(s.Scenario.Codes, s.space.Derive(s.Scenario.Codes)) {
		levels = append(levels, fmt.Sprint(column, code))
	}
	return levels
}

func (s *sampleStore) path(sample *storedSample) string {
	key := sample.key()
	return filepath.Join(s.dir(), key[:2], key[2:])
}

// add stores a sample. Its file comes last, so that a check can find every sample that a run can reuse.
func (s *sampleStore) add(sample storedSample, members []loop.Member) error {
	if info, err := os.Stat(s.file(storeIndex)); err == nil && s.OnlyDigests && info.Size() >= maxDigestIndex {
		return nil
	}

	content, digest, err := encodeSample(members)
	sample.Digest = digest
	if err == nil && slices.ContainsFunc(members, callfiles.IsMember) {
		sample.OwnDigest, err = loopsample.SampleDigest(callfiles.Without(members))
	}
	if err == nil && !project.Exists(s.file(sample.SpaceFile)) {
		err = project.WriteState(s.file(sample.SpaceFile), sample.space)
	}
	if err != nil {
		return err
	}

	index, err := os.OpenFile(s.file(storeIndex), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(index).Encode(sample), index.Close()); err != nil {
		return err
	}
	if !s.OnlyDigests {
		path := s.path(&sample)
		writeEncoded(path, content)
		s.contents.add(path, digest, !s.isRender(&sample), len(content))
	}
	return nil
}

// samples lists the stored samples, in a fixed pseudorandom order.
func (s *sampleStore) samples() []storedSample {
	index, _ := os.ReadFile(s.file(storeIndex))
	spaces := map[string]*loop.Space{}
	byKey := map[string]storedSample{}
	for line := range bytes.Lines(index) {
		var sample storedSample
		if json.Unmarshal(line, &sample) != nil { // a killed run may leave an incomplete line
			continue
		}
		sample.space = spaces[sample.SpaceFile]
		if sample.space == nil && !s.read(sample.SpaceFile, &sample.space) {
			return nil
		}
		spaces[sample.SpaceFile] = sample.space
		byKey[sample.key()] = sample
	}
	return lists.SortedValues(byKey)
}

// find returns a sample's files, or nil. hasFailed is set if the store has only a later attempt at the sample.
func (s *sampleStore) find(
	ctx context.Context, sample storedSample, lake *lakeReader,
) (members []loop.Member, hasFailed bool) {
	// A sample that this run has generated needs no check.
	isShared := sample.isOfFurtherArm() && s.isNew
	if !s.isReusable && !s.isResumed && !isShared {
		return nil, false
	}

	path := s.path(&sample)
	members = readSample(path)
	digest, isStored := s.contents.digestOf(path)
	if isStored && members == nil {
		members = lake.read(ctx, digest)
		if members != nil && s.isRender(&sample) {
			writeSample(path, members)
		}
	}

	for members == nil && !isStored && !hasFailed && sample.Name.Attempt+1 < s.maxAttempts {
		sample.Name.Attempt++
		_, hasFailed = s.contents.digestOf(s.path(&sample))
	}
	return members, hasFailed
}

// encodeSample puts a sample's files after their digest, by which readSample detects an incomplete file.
func encodeSample(members []loop.Member) ([]byte, loop.Digest, error) {
	content, digest, err := loopsample.AppendSample(make([]byte, len(loop.Digest{})), "sample", members)
	copy(content, digest[:])
	return content, digest, err
}

func writeSample(path string, members []loop.Member) {
	if content, _, err := encodeSample(members); err == nil {
		writeEncoded(path, content)
	}
}

func writeEncoded(path string, content []byte) {
	if os.MkdirAll(filepath.Dir(path), 0o755) == nil {
		_ = os.WriteFile(path, content, 0o644)
	}
}

// readSample returns a stored sample's files, or nil.
func readSample(path string) []loop.Member {
	content, err := os.ReadFile(path)
	if err != nil || len(content) < len(loop.Digest{}) {
		return nil
	}
	_, members, digest, err := loopsample.ReadSample(content[len(loop.Digest{}):], len(content))
	if err != nil || !bytes.HasPrefix(content, digest[:]) {
		return nil
	}
	return members
}

// errFailedBefore is the error of an attempt that failed in the run that filled the store. If the attempt succeeded
// now, the campaign would get other evidence, and so draw other scenarios than those that are stored.
var errFailedBefore = errors.New("the attempt failed in an earlier run")

// emitter receives the samples of a unit.
type emitter = func(index uint64, members []loop.Member) error

// emitCall emits the samples of one call, if the store has the result of each. The bytes of a block depend on where its
// call begins, so a part of it is not reused.
func (s *sampleStore) emitCall(
	ctx context.Context, work *gpuworker.Work, call []storedSample, lake *lakeReader, emit emitter,
) (isStored bool, _ error) {
	var found [][]loop.Member
	for _, request := range call {
		members, hasFailed := s.find(ctx, request, lake)
		if members == nil && !hasFailed {
			return false, nil
		}
		found = append(found, members)
	}

	for i, members := range found {
		var err error
		if members != nil {
			err = emit(call[i].Name.Index, members)
		} else {
			err = work.Fail(call[i].Name.Index, errFailedBefore)
		}
		if err != nil {
			return false, err
		}
		s.reused.Add(1)
	}
	return true, nil
}

// Generate emits a unit's stored samples, and calls generator for the others. arm is that of the unit's campaign, or "".
func (u *Cache) Generate(
	ctx context.Context, work gpuworker.Work, arm string, emit emitter,
	generator func(context.Context, gpuworker.Work, emitter) error,
) error {
	if u.store == nil || u.store.isDistrusted.Load() || IsCheck(work.Unit.Campaign) {
		return generator(child.WithCallFiles(ctx, u.project.KeepsCallFiles()), work, emit)
	}
	if u.store.contents.needsPruning() {
		_ = u.Prune(ctx) // the files only take space
	}

	all := requestsOf(&work)
	requests := map[uint64]storedSample{} // by index
	for i := range all {
		all[i].Arm = arm
		if u.getsLines {
			all[i].Offset = work.Offset
		}
		requests[all[i].Name.Index] = all[i]
	}

	lake := u.newLakeReader(all)
	var missing []gpuworker.Sample
	for first := 0; first < len(all); {
		end := first + max(1, all[first].Call.Count)
		isStored, err := u.store.emitCall(ctx, &work, all[first:end], lake, emit)
		if err != nil {
			return err
		}
		if !isStored {
			missing = append(missing, work.Samples[first:end]...)
		}
		first = end
	}

	if len(missing) == 0 {
		work.Take()
		work.Begin(0)
		work.Took(0) // so that the scheduler does not expect the generator to be this fast
		return nil
	}

	work.Samples = missing
	ctx = child.WithCallFiles(ctx, u.store.KeepsCallFiles)
	return generator(ctx, work, func(index uint64, members []loop.Member) error {
		_ = u.store.add(requests[index], members) // the store is only a cache
		return emit(index, members)
	})
}
