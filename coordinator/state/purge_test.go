package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

// C18, C23: under any order of imports, erasures, deletions, purges and restores, the state and the model agree on
// which versions exist, which rows are erased and visible, and which packs are live.
func TestRetentionAgreesWithAReferenceModelC35(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(r *rapid.T) {
		m := &retentionMachine{test: t, state: prepared(t, 8, 2, 2), versions: map[int]*retainedVersion{}}

		r.Repeat(actionSet{
			"import":         m.importVersion,
			"erase":          m.eraseSample,
			"delete":         m.deleteVersion,
			"rewrite a pack": m.rewritePack,
			"finish a purge": m.finishPurge,
			"restore":        func(t *rapid.T) { m.state = restored(t, m.state) },
			"":               m.compare,
		})
	})
}

const rowsPerVersion = 3

// retentionMachine is a state with the imported dataset "photos", and a reference model of that dataset.
type retentionMachine struct {
	test     *testing.T
	state    *State
	versions map[int]*retainedVersion // those that exist, by number
	last     int                      // the number of the last import
}

// retainedVersion is a dataset version with one part and one pack.
type retainedVersion struct {
	reference uint64
	// originalPack is the key that the version names, and currentPack the key that has its bytes now.
	originalPack, currentPack string
	erased                    map[uint64]bool // by row
	// unpurged counts the erased samples whose bytes are still in the current pack.
	unpurged int
}

func (m *retentionMachine) drawVersion(t *rapid.T) (number int, v *retainedVersion) {
	if len(m.versions) == 0 {
		t.Skip("no version exists")
	}
	number = drawOne(t, "version", slices.Sorted(maps.Keys(m.versions))...)
	return number, m.versions[number]
}

func (m *retentionMachine) mustAccept(t *rapid.T, c Command) {
	wantNoRefusals(t, []Event{apply(m.test, m.state, c)})
}

func (m *retentionMachine) importVersion(t *rapid.T) {
	epoch := int(m.state.Epoch())
	content := fmt.Sprint("version ", m.last)
	pack := object("packs", epoch, content, rowsPerVersion).Key
	c := importOf("photos", m.last, fmt.Sprint(m.last))
	c.Import.Samples = []loop.Object{object("parts", epoch, content, rowsPerVersion)}
	c.Import.Packs = []string{pack}
	c.Import.Manifest = object("manifests", epoch, content, rowsPerVersion)
	c.Import.Addresses = object("manifests", epoch, content+"a", rowsPerVersion)

	m.mustAccept(t, c)

	m.last++
	m.versions[m.last] = &retainedVersion{
		reference:    m.state.Sequence(),
		originalPack: pack,
		currentPack:  pack,
		erased:       map[uint64]bool{},
	}
}

func (m *retentionMachine) eraseSample(t *rapid.T) {
	number, v := m.drawVersion(t)
	row := rapid.Uint64Max(rowsPerVersion-1).Draw(t, "row")
	name := loop.Name{Domain: sample.Evaluation, Round: number, Index: row}
	c := deletion(DeleteSamples, "", DeletedRows{Reference: v.reference, Rows: IndicesOf(row)})
	c.Delete.Published = m.last
	c.Delete.Erased = []ErasedRows{{DatasetName{"photos", number}, IndicesOf(row)}}
	c.Delete.Withdraw.Imported = []ImportedSample{{"photos", name}}
	c.Delete.Addresses = []loop.Address{{Key: v.originalPack, Offset: int64(row) * 1024, Length: 1024}}

	if v.erased[row] {
		wantRefused(m.test, m.state, Stale, c)
		return
	}
	m.mustAccept(t, c)

	v.erased[row] = true
	v.unpurged++
}

func (m *retentionMachine) deleteVersion(t *rapid.T) {
	number, v := m.drawVersion(t)
	var live []DeletedRows
	for row := range uint64(rowsPerVersion) {
		if !v.erased[row] {
			live = append(live, DeletedRows{Reference: v.reference, Rows: IndicesOf(row)})
		}
	}

	m.mustAccept(t, deleteVersion("photos", number, live...))

	delete(m.versions, number)
}

func (m *retentionMachine) rewritePack(t *rapid.T) {
	_, v := m.drawVersion(t)
	if v.unpurged == 0 {
		return
	}
	rewritten := object("packs", int(m.state.Epoch()), v.currentPack, rowsPerVersion).Key
	purge := func(erased int) Command {
		return Command{Purge: &Purge{Pack: v.currentPack, Rewritten: rewritten, Erased: erased}}
	}

	wantRefused(m.test, m.state, Stale, purge(v.unpurged+1))
	m.mustAccept(t, purge(v.unpurged))

	v.currentPack = rewritten
	v.unpurged = 0
}

func (m *retentionMachine) finishPurge(t *rapid.T) {
	deletions, _ := m.state.Deletions()
	m.mustAccept(t, Command{Purge: &Purge{Through: len(deletions)}})
}

func (m *retentionMachine) compare(t *rapid.T) {
	var wantPacks []string
	wantRows := 0
	for number := 1; number <= m.last; number++ {
		got, exists := m.state.Dataset("photos", number)
		want := m.versions[number]
		wantEqual(t, "the version exists", exists, want != nil)
		wantEqual(t, "the version has a deletion", m.state.DeletionOf("photos", number) != nil, want == nil)

		if exists {
			m.compareVersion(t, got, want)
			wantPacks = append(wantPacks, want.currentPack)
			wantRows += rowsPerVersion - len(want.erased)
		}
	}
	slices.Sort(wantPacks)

	isNoPack := func(key string) bool { return !strings.HasPrefix(key, "packs/") }
	wantSlice(t, "referenced packs", slices.DeleteFunc(referencedKeys(m.state), isNoPack), wantPacks)
	wantEqual(t, "visible samples", visibleRows(m.state, loop.SampleParts), wantRows)
	wantEqual(t, "last version", m.state.LastVersion("photos"), m.last)
}

func (m *retentionMachine) compareVersion(t *rapid.T, got DatasetVersion, want *retainedVersion) {
	for row := range uint64(rowsPerVersion) {
		wantEqual(t, "a row is erased", got.ErasureOf(row) != nil, want.erased[row])
	}
	wantEqual(t, "revoked samples, which are the erased ones", got.Revoked(), got.Erased())

	wantEqual(t, "pending erasures", len(m.state.PendingErasures()[want.currentPack]), want.unpurged)
	wantEqual(t, "current pack", m.state.Forwarded(want.originalPack), want.currentPack)
	wantEqual(t, "the original pack is referenced", m.state.References(want.originalPack), len(want.erased) == 0)
}
