package history

import (
	"context"
	"slices"
	"strings"
	"unique"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/internal/lists"
)

var streamHash = queries.Text("stream_hash")

// inventory says which rows a version has. It tells when they have changed, and what a query for them will return.
type inventory struct {
	// days are in order.
	days        []versionDay
	undated     day
	isCorrected bool
	entries     []entry
}

// entry describes a version's dated or undated rows of one task, source and set.
type entry struct {
	kind           unique.Handle[entryKind]
	streamHash     uint64
	rows, checksum int64
	lastDay        int64
}

// entryKind is what the entries of successive versions have in common.
type entryKind struct {
	task, source, evalSet string
	// isLate is set if all rows have arrived after the version's seal.
	isDated, isLate bool
	// hasMeasures has a byte for each measure, which is 1 if a row has a value.
	hasMeasures string
}

// readInventories sets the inventory of each version that has rows. It reads those that known lacks.
func (h *History) readInventories(ctx context.Context, known map[Version]*inventory) error {
	var missing []Version
	for _, v := range slices.Concat(h.line.Versions, h.line.Open) {
		if known[v] != nil {
			h.inventories[v] = known[v]
		} else if v.rows > 0 {
			missing = append(missing, v)
		}
	}

	hasMeasures := strings.Join(lists.Map(h.measures, hasMeasure), ", ")
	for _, versions := range batches(missing, 10*h.reader.batchRows, func(v Version) int64 { return v.rows }) {
		byName := map[string]Version{}
		for _, v := range versions {
			byName[v.Name] = v
			h.inventories[v] = new(inventory)
		}

		names := sqlTexts(lists.SortedKeys(byName))
		query := queries.Text("inventory", h.schema, h.line.Name, names, streamHash, hasMeasures)
		err := h.reader.scan(ctx, query, h.line.Sequence, func(b arrow.RecordBatch) error {
			return h.readInventory(b, byName)
		})
		if err != nil {
			return err
		}
		for _, v := range versions {
			lists.SortBy(h.inventories[v].days, func(d versionDay) int64 { return d.start })
		}
	}
	return nil
}

// readInventory adds rows of the query inventory to the inventories of their versions.
func (h *History) readInventory(b arrow.RecordBatch, versions map[string]Version) error {
	c := columnReader{batch: b}
	names := c.texts()
	tasks := c.texts()
	sources := c.texts()
	sets := c.texts()
	hashes := nextValues[uint64](&c)
	isOfDay := c.booleans()
	isDated := c.booleans()
	isCorrected := c.booleans()
	lastDays := c.integers()
	rows := c.integers()
	checksums := c.integers()
	firstSequences := c.integers()
	firstPosts := c.integers()
	hasMeasures := lists.Tabulate(len(h.measures), func(int) booleans { return c.booleans() })
	if c.err != nil {
		return c.err
	}

	for i := range int(b.NumRows()) {
		v := versions[names.at(i)]
		own := h.inventories[v]
		d := day{start: lastDays[i], rows: rows[i], checksum: checksums[i]}
		switch {
		case isOfDay.Value(i) && isDated.Value(i):
			own.days = append(own.days, versionDay{d, firstPosts[i]})
		case isOfDay.Value(i):
			own.undated = d
			own.isCorrected = isCorrected.Value(i)
		default:
			kind := entryKind{task: tasks.at(i), source: sources.at(i), evalSet: sets.at(i), isDated: isDated.Value(i)}
			kind.isLate = uint64(firstSequences[i]) > v.Sequence
			kind.hasMeasures = string(lists.Map(hasMeasures, func(has booleans) byte { return byte(lists.OneIf(has.Value(i))) }))
			copied := unique.Make(kind) // its texts outlive the batch
			own.entries = append(own.entries, entry{copied, hashes[i], d.rows, d.checksum, d.start})
		}
	}
	return nil
}
